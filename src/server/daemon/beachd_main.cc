// The entry point of beachd, the BeachDB server. `beachd --help` describes its options.
#include "base/commit.h"
#include "daemon/daemon.h"

int main(int argc, char** argv) {
  return beachdb::server::RunBeachd(argc, argv, beachdb::VersionAndCommit());
}
