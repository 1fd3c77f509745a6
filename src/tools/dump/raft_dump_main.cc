// The entry point of raft_dump, which prints the Raft log and the vote of a cluster member.
#include "base/commit.h"
#include "tools/dump/dump_program.h"

int main(int argc, char** argv) {
  return beachdb::tools::RunRaftDump(argc, argv, beachdb::VersionAndCommit());
}
