// The entry point of `beach`, the command-line tool of BeachDB.
#include "base/commit.h"
#include "io/private_files.h"
#include "tools/beach/command_line.h"

int main(int argc, char** argv) {
  beachdb::HideNewFilesFromOthers();
  return beachdb::tools::RunBeach(argc, argv, beachdb::VersionAndCommit());
}
