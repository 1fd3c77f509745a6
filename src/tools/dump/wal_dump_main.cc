// The entry point of wal_dump, which prints the contents of a WAL file.
#include "base/commit.h"
#include "tools/dump/dump_program.h"

int main(int argc, char** argv) {
  return beachdb::tools::RunWalDump(argc, argv, beachdb::VersionAndCommit());
}
