// The entry point of manifest_dump, which prints the edits in a MANIFEST.
#include "base/commit.h"
#include "tools/dump/dump_program.h"

int main(int argc, char** argv) {
  return beachdb::tools::RunManifestDump(argc, argv, beachdb::VersionAndCommit());
}
