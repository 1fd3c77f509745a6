// The entry point of sst_dump, which prints the contents of a table file.
#include "base/commit.h"
#include "tools/dump/dump_program.h"

int main(int argc, char** argv) {
  return beachdb::tools::RunSstDump(argc, argv, beachdb::VersionAndCommit());
}
