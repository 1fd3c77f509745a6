// manifest_dump: what a MANIFEST says, edit by edit.
#include "tools/dump/dump_program.h"

int main(int argc, char** argv) {
  return beachdb::tools::RunManifestDump(argc, argv, BEACHDB_VERSION);
}
