// A client that uses database 0 as a bounded cache, beside durable keys in database 1.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {

class CacheUser {
 public:
  static constexpr int kCapacity = 400;            // in keys
  static constexpr std::uint64_t kKeyBytes = 250;  // with the 24 bytes that each key costs

  // Sets the options and writes the hot and the durable keys, through node 0. The names of the hot
  // keys start with `hot_tag`.
  CacheUser(SimCluster& sim, const std::string& policy, std::string hot_tag = "")
      : sim_(sim), hot_prefix_(std::move(hot_tag) + "hot") {
    EXPECT_EQ(sim.Ask(0, "CONFIG SET maxmemory-databases 0 maxmemory-policy " + policy +
                             " maxmemory " + std::to_string(kCapacity * kKeyBytes)),
              "OK");
    sim.Pass(300);
    Write(0, 1, "durable", kDurableKeys);
    Write(0, 0, hot_prefix_, kHotKeys);
  }

  // Expects that all hot keys exist, and leaves time for the report of these reads.
  void ReadHotKeys(int reader) {
    std::vector<std::string> words = {"MGET"};
    for (int i = 0; i < kHotKeys; ++i) words.push_back(hot_prefix_ + std::to_string(i));
    const std::string reply = sim_.Connect(reader).AskWords(words);
    EXPECT_TRUE(reply.starts_with('[') && reply.find("nil") == std::string::npos)
        << "a hot key is missing after " << batches_ << " batches";
    sim_.Pass(150);
  }
  // Writes keys that are never read.
  void WriteColdKeys(int writer, int count, const std::string& tag = "") {
    for (; count > 0; count -= kBatchKeys)
      Write(writer, 0, tag + "cold" + std::to_string(batches_++) + ":", kBatchKeys);
  }
  // Writes more cold keys than fit, while only `reader` reads the hot keys.
  void Churn(int writer, int reader, const std::string& tag = "") {
    for (int i = 0; i < 7; ++i) {
      ReadHotKeys(reader);
      WriteColdKeys(writer, kCapacity / 5, tag);
      EXPECT_LT(CachedKeys(writer), kCapacity * 14 / 10 + kBatchKeys);
    }
    ExpectFullCache(reader);
  }
  void ExpectFullCache(int i) {
    sim_.WaitUntil("the cache is within its limit", [&] {
      sim_.Pass(200);
      return CachedKeys(i) <= kCapacity;
    });
    EXPECT_GT(CachedKeys(i), kCapacity * 8 / 10);
    EXPECT_EQ(sim_.Ask(i, "SELECT 1\nDBSIZE"), "OK, " + std::to_string(kDurableKeys));
    ReadHotKeys(i);
  }
  // Expects that every node reports each key that has left the cache, and returns their number.
  int ExpectAllNodesToCountTheEvictions() {
    sim_.Pass(2000);
    const int evicted = kHotKeys + batches_ * kBatchKeys - CachedKeys(0);
    EXPECT_GT(evicted, 0);
    for (int i = 0; i < sim_.size(); ++i) EXPECT_EQ(Statistic(i, "evicted_keys"), evicted) << i;
    return evicted;
  }
  // Returns a field of INFO's section Stats.
  int Statistic(int i, const std::string& name) {
    const std::string info = sim_.Ask(i, "INFO stats");
    return std::stoi(info.substr(info.find(name + ":") + name.size() + 1));
  }
  int CachedKeys(int i) { return std::stoi(sim_.Ask(i, "DBSIZE")); }

 private:
  static constexpr int kHotKeys = 20;
  static constexpr int kBatchKeys = 20;
  static constexpr int kDurableKeys = 100;

  void Write(int writer, int database, const std::string& prefix, int count) {
    std::vector<std::string> words = {"MSET"};
    for (int i = 0; i < count; ++i) {
      const std::string key = prefix + std::to_string(i);
      words.insert(words.end(), {key, std::string(kKeyBytes - 24 - key.size(), 'v')});
    }
    RespClient client = sim_.Connect(writer);
    EXPECT_EQ(client.Ask("SELECT " + std::to_string(database)), "OK");
    EXPECT_EQ(client.AskWords(words), "OK");
  }

  SimCluster& sim_;
  const std::string hot_prefix_;
  int batches_ = 0;
};

// Writes 100 hashes without a TTL, which count 30,000 bytes, beside a limit of 20,000 bytes.
inline void WriteSparedHashes(SimCluster& sim) {
  ASSERT_EQ(sim.Ask(0, "CONFIG SET maxmemory 20k maxmemory-policy allkeys-lru"), "OK");
  std::string lines = "PING";
  for (int i = 100; i < 200; ++i)
    lines += "\nHSET h" + std::to_string(i) + " f " + std::string(269, 'v');
  sim.Ask(0, lines);
  sim.Pass(3000);
}

// Expects that the node reports those hashes, and that they all exist.
inline void ExpectSparedHashesToBeReported(SimCluster& sim, int i, const std::string& verdict) {
  sim.WaitUntil("the status is " + verdict, [&] {
    return testing::Value(sim.Ask(i, "BEACH.CLUSTER STATUS"),
                          testing::AllOf(HasSubstr(verdict + ": cluster"),
                                         HasSubstr("name it in maxmemory-databases")));
  });
  EXPECT_THAT(sim.Ask(i, "BEACH.CLUSTER STATUS JSON"), HasSubstr("name it in maxmemory-databases"));
  EXPECT_THAT(sim.Ask(i, "INFO"), HasSubstr("spared_bytes:30000\r")) << i;
  EXPECT_EQ(sim.Ask(i, "DBSIZE"), "100");
}

}  // namespace beachdb::cluster_test
