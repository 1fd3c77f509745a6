// The fault in which any subset of a node's files and folders is absent for one start, and may then
// return. A file that returns replaces whatever has its name by then, as a mount or `mv` does.
//
// The oracles:
//   1. A read that succeeds sees every acknowledged write. The cluster serves all of them in the
//      end, if one node of three has lost its files or if all files have returned.
//   2. A node that refuses to start has neither removed nor created an essential file, and works
//      under its old ID once the files are back.
//   3. A node destroys no essential file that has returned, unless another node tells it to.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {

// Holds files and folders that were taken from a disk which no process uses.
class AbsentFiles {
 public:
  enum class Folders : std::uint8_t { kVanish, kStayEmpty };  // A mount point stays empty.

  AbsentFiles(SimDisk& disk, const std::vector<std::string>& paths,
              Folders folders = Folders::kVanish);

  // Puts everything back, durably.
  void Return() const;
  const std::map<std::string, std::string>& files() const { return files_; }  // by path

 private:
  SimDisk& disk_;
  std::vector<std::string> paths_;
  std::vector<std::string> folders_;
  std::map<std::string, std::string> files_;
};

class MissingFilesFault {
 public:
  // The keys start with `tags`, of which each must stay within one shard. `settle` waits until the
  // shards are repaired. REQUIRES: the cluster has three nodes, which run and are voters.
  MissingFilesFault(SimCluster& sim, std::vector<std::string> tags, std::function<void()> settle,
                    EventCounts& counts);

  // Takes files from one node or from all, and returns when the cluster is whole again.
  void RunRound();

 private:
  void HitOneNode();
  void HitAllNodes();
  void EndNode(int i);
  AbsentFiles TakeFiles(int i);
  // Starts the node, and checks oracle 2 if it refuses.
  void StartWithout(int i, const AbsentFiles& absent);
  // Returns the files to a stopped node, starts it in isolation, and checks oracle 3.
  void StartWithReturned(int i, const AbsentFiles& absent);
  void ReplaceAsOperator(int i);
  void AwaitWholeCluster();

  void Write(int via, int count);
  // Checks oracle 1, and returns whether all reads have succeeded.
  bool Read(int via);
  // Reads and writes through every running node.
  void Exercise();

  SimCluster& sim_;
  const std::vector<std::string> tags_;
  const std::function<void()> settle_;
  EventCounts& counts_;
  Random random_;
  std::size_t writes_ = 0;
  std::map<std::string, std::vector<std::string>> acknowledged_;  // the keys, by their tag
};

// Calls `run` for the seeds that the environment selects, or for `quick` seeds, and prints a line
// with the counts for scripts/soak.
void RunMissingFilesCampaign(const std::string& name, std::uint64_t quick,
                             const std::function<void(std::uint64_t seed, EventCounts&)>& run);

}  // namespace beachdb::cluster_test
