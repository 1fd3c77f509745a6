#include "tests/cluster/sharded/test_load.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "tests/cluster/simulated/scenario_steps.h"

namespace beachdb::cluster_test {
namespace {

struct SampleGroup {
  int database;
  std::string prefix;
};

std::vector<SampleGroup> SampleGroups() {
  std::vector<SampleGroup> groups = {{1, "sample:"}, {2, "sample:"}};
  for (const std::string& tag : TagsOfShards(16)) groups.push_back({0, "sample:" + tag});
  return groups;
}

}  // namespace

void WriteSample(SimCluster& sim, int via, std::size_t padding) {
  RespClient client = sim.Connect(via);
  for (const auto& [database, prefix] : SampleGroups()) {
    ASSERT_EQ(client.Ask(fmt::format("SELECT {0}\nMULTI\nSET {1}string {0}{1} EX 100000\n"
                                     "SET {1}padding {2}\nHSET {1}hash a 1 b 2 c 3\n"
                                     "RPUSH {1}list a b c\nEXEC",
                                     database, prefix, RandomLetters(padding))),
              "OK, OK, QUEUED, QUEUED, QUEUED, QUEUED, [OK OK 3 3]")
        << prefix << " through node " << via;
  }
}

void ExpectSample(SimCluster& sim, int via) {
  RespClient client = sim.Connect(via);
  std::vector<std::string> hashed_keys;
  for (const auto& [database, prefix] : SampleGroups()) {
    ASSERT_EQ(client.Ask(fmt::format("SELECT {0}\nGET {1}string\nHMGET {1}hash a c\n"
                                     "LRANGE {1}list 0 -1",
                                     database, prefix)),
              fmt::format(R"(OK, "{}{}", ["1" "3"], ["a" "b" "c"])", database, prefix))
        << "through node " << via;
    for (const char* const name : {"hash", "list", "padding", "string"}) {
      if (database == 0) hashed_keys.push_back(prefix + name);
    }
  }
  std::ranges::sort(hashed_keys);
  std::string listed;
  for (const std::string& key : hashed_keys) listed += (listed.empty() ? "\"" : " \"") + key + '"';
  EXPECT_EQ(client.Ask("KEYS sample:*"), "[" + listed + "]") << "through node " << via;
}

void ExpectSampleEverywhere(SimCluster& sim) {
  for (int i = 0; i < sim.size(); ++i) {
    if (sim.IsRunning(i)) ExpectSample(sim, i);
  }
}

SteadyLoad::SteadyLoad(SimCluster& sim, const std::vector<int>& nodes) : sim_(sim) {
  for (const int i : nodes) threads_.push_back(sim_.Spawn([this, i] { RunClient(i); }));
}

void SteadyLoad::RunClient(int i) {
  const std::vector<std::string> tags = TagsOfShards(8);
  const std::string name = fmt::format("load{}-{}", i, sim_.NowMs());
  RespClient client = sim_.Connect(i, 30 * kSecond);
  const auto ask = [&](const std::string& request) {
    const std::uint64_t began_ms = sim_.NowMs();
    std::string reply = client.Ask(request);
    if (const std::uint64_t pause_ms = sim_.NowMs() - began_ms; pause_ms > longest_pause_ms_) {
      longest_pause_ms_ = pause_ms;
      slowest_request_ = fmt::format("{} on node {} at {} ms", request, i, began_ms);
    }
    return reply;
  };
  bool is_last = false;
  for (int round = 1; !is_last && !stopping_; ++round) {
    is_last = finishing_;
    for (const std::string& tag : tags) {
      const std::string key = tag + name;
      ASSERT_EQ(ask("INCR " + key), std::to_string(round))
          << key << " in slot " << cluster::HashSlot(key) << " at " << sim_.NowMs() << " ms";
      ASSERT_EQ(ask("GET " + key), fmt::format("\"{}\"", round))
          << key << " in slot " << cluster::HashSlot(key) << " at " << sim_.NowMs() << " ms";
      sim_.Pass(20);
    }
  }
}

void SteadyLoad::Finish(std::uint64_t pause_ms_max) {
  finishing_ = true;
  threads_.clear();
  sim_.Note(fmt::format("the longest pause was {} ms: {}", longest_pause_ms_, slowest_request_));
  EXPECT_LE(longest_pause_ms_, pause_ms_max) << slowest_request_;
}

}  // namespace beachdb::cluster_test
