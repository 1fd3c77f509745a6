// The entry point of beachd, the BeachDB server. `beachd --help` describes its options.
#include <string>
#include <vector>

#include "base/commit.h"
#include "daemon/access/process_title.h"
#include "daemon/daemon.h"

int main(int argc, char** argv) {
  std::vector<std::string> words = beachdb::server::TakeArguments({argv, argv + argc});
  std::vector<char*> arguments(words.size() + 1);
  for (std::size_t i = 0; i < words.size(); ++i) arguments[i] = words[i].data();
  return beachdb::server::RunBeachd(argc, arguments.data(), beachdb::VersionAndCommit());
}
