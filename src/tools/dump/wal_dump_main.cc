// wal_dump: what a log file holds.
#include "tools/dump/dump_program.h"

int main(int argc, char** argv) { return beachdb::tools::RunWalDump(argc, argv, BEACHDB_VERSION); }
