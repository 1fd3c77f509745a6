// The entry point of `crash`, which kills processes that write to a database and checks their data.
#include "base/commit.h"
#include "tools/crash/command_line.h"

int main(int argc, char** argv) {
  return beachdb::tools::crash::RunCrash(argc, argv, beachdb::VersionAndCommit());
}
