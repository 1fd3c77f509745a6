// The entry point of wal_dump, which prints the contents of a WAL file.
#include "tools/dump/dump_program.h"

int main(int argc, char** argv) { return beachdb::tools::RunWalDump(argc, argv, BEACHDB_VERSION); }
