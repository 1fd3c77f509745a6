// sst_dump: what a table file holds.
#include "tools/dump/dump_program.h"

int main(int argc, char** argv) { return beachdb::tools::RunSstDump(argc, argv, BEACHDB_VERSION); }
