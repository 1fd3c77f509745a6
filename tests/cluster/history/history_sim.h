// A test fixture that runs one node with an archive, and reads that archive on another machine.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "history/change_summary.h"
#include "history/differences.h"
#include "history/key_history.h"
#include "sim/sim_store.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {

// Maps a stored key to its texts before and after. The text of an absent key is empty.
using Differences = std::map<std::string, std::pair<std::string, std::string>>;

// Returns the type, the contents and the expiry time of a key, regardless of its layout.
std::string TextOfKey(types::Records& records, const types::Record& record);

class HistorySim : public SimCluster {
 public:
  explicit HistorySim(std::uint64_t seed = 1);

  // These functions start node 0, and wait for its first base.
  void StartServer();
  void StartMember();
  // Returns a time between the earlier and the later writes.
  std::uint64_t Mark();
  void AwaitArchived();

  Result<Differences> Compare(const history::Interval& interval,
                              const history::KeyFilter& filter = {});
  Result<history::ChangeSummary> Summarize(const history::ChangeQuery& query) const;
  // Returns the action, the type and the description of each write, with a line for each.
  std::string WritesOf(const history::KeyQuery& query) const;

  SimBucket bucket;
  SimMachine reader{world, lan};
  SimStore store{bucket, reader};
  history::Source source{&store, &reader.network(), &reader, UINT64_MAX};
  std::uint64_t downloaded = 0;  // by the latest call of Compare
};

// Works like CLUSTER_TEST, with the members of HistorySim.
#define HISTORY_TEST(suite, name)       \
  struct suite##name : HistorySim {     \
    void Body();                        \
  };                                    \
  TEST(suite, name) {                   \
    suite##name test;                   \
    test.Run([&test] { test.Body(); }); \
  }                                     \
  void suite##name::Body()

}  // namespace beachdb::cluster_test
