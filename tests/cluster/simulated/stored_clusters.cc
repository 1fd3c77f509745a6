#include "tests/cluster/simulated/stored_clusters.h"

#include <unistd.h>

#include <cstddef>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include <fmt/format.h>

#include "tests/support/paths.h"

namespace beachdb::cluster_test {
namespace {

std::string StoredFileOf(const StoredCluster& stored, const char* suffix) {
  return SourceDir() + "/tests/packages/released/data/" + stored.name + suffix;
}

void CopyFolder(const std::filesystem::path& from, FileSystem& fs, const std::string& to) {
  ASSERT_TRUE(fs.CreateDirectory(to).ok());
  for (const auto& entry : std::filesystem::directory_iterator(from)) {
    const std::string path = to + "/" + entry.path().filename().string();
    if (entry.is_directory()) {
      CopyFolder(entry.path(), fs, path);
    } else {
      std::ostringstream contents;
      contents << std::ifstream(entry.path(), std::ios::binary).rdbuf();
      ASSERT_TRUE(fs.WriteFileSynced(path, contents.view()).ok());
    }
  }
  ASSERT_TRUE(fs.SyncDirectory(to).ok());
}

}  // namespace

const std::vector<StoredCluster>& ClustersOfOldVersions() {
  static const std::vector<StoredCluster> kClusters = {
      {"cluster", {"converted", "killed", "stopped"}, "members", 1, {1}},
      {"history-cluster", {"one", "two", "stopped"}, "latest,last", 2, {1}},
      {"shards", {"one", "two", "three"}, "members", 2, {1, 4, 5, 6, 7}},
      {"history-shards",
       {"one", "two", "stopped", "added"},
       "latest,last",
       2,
       {1, 4, 6, 7, 10, 11}}};
  return kClusters;
}

void AddStoredMembers(SimCluster& sim, const StoredCluster& stored) {
  const std::filesystem::path scratch =
      fmt::format("{}stored-cluster-{}", testing::TempDir(), getpid());
  std::filesystem::create_directories(scratch);
  const std::string unpack =
      fmt::format("tar -xzf '{}' -C '{}'", StoredFileOf(stored, ".tar.gz"), scratch.string());
  ASSERT_EQ(std::system(unpack.c_str()), 0);
  sim.settings.memory = 1u << 30;  // allows 32 replicas
  for (const std::string& member : stored.members) {
    const int i = sim.AddNode();
    sim.node(i).settings.cluster = service::kClusterJoin;
    CopyFolder(scratch / member, sim.machine(i).file_system(), "/db");
    ASSERT_TRUE(sim.machine(i).file_system().SyncDirectory("/").ok());
  }
  std::filesystem::remove_all(scratch);
}

void ExpectStoredStrings(SimCluster& sim, const StoredCluster& stored, int via) {
  std::ifstream expected(StoredFileOf(stored, ".expected"));
  std::string line;
  while (std::getline(expected, line) && line != "served " + stored.state + " 0") continue;
  RespClient client = sim.Connect(via);
  int checked = 0;
  while (std::getline(expected, line) && !line.empty()) {
    const std::size_t equals = line.find("\" = \"");
    if (equals == std::string::npos || !line.ends_with('"') || line.find('\\') != std::string::npos)
      continue;
    EXPECT_EQ(client.AskWords({"GET", line.substr(1, equals - 1)}), line.substr(equals + 4));
    ++checked;
  }
  EXPECT_GT(checked, 0);
}

}  // namespace beachdb::cluster_test
