// Steps that several scenario tests share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {

// Returns letters that the engine cannot compress much.
inline std::string RandomLetters(std::size_t size, std::uint64_t seed = 1) {
  Random random(seed);
  std::string letters(size, 'a');
  for (char& letter : letters) letter = static_cast<char>('a' + random.Uniform(26));
  return letters;
}

inline std::string StaleGet(SimCluster& sim, int i, const std::string& key) {
  RespClient client = sim.Connect(i);
  EXPECT_EQ(client.Ask("READONLY"), "OK");
  return client.Ask("GET " + key);
}

inline void TransferTo(SimCluster& sim, int i) {
  EXPECT_THAT(sim.Ask(i, "BEACH.CLUSTER TRANSFER " + sim.IdOf(i)), HasSubstr("is the leader"));
}

// Writes 256 KiB, which is four times the size of the Raft log, to keys that start with `prefix`.
inline void WriteBeyondTheLog(SimCluster& sim, const std::string& prefix) {
  RespClient client = sim.Connect(sim.Leader());
  for (std::uint64_t i = 0; i < 16; ++i)
    EXPECT_EQ(client.AskWords({"SET", prefix + std::to_string(i), RandomLetters(16u << 10, i)}),
              "OK");
}

// Stops a follower, and writes 16 keys, so that it needs a snapshot. Returns that follower.
inline int LeaveAFollowerBehind(SimCluster& sim) {
  const int behind = sim.Follower();
  const std::uint64_t last_index = sim.StatusOf(behind).log_last_index;
  sim.Stop(behind);
  WriteBeyondTheLog(sim, "key");
  sim.WaitUntil("the other nodes have dropped the start of their logs", [&] {
    return sim.StatusOf(sim.Leader()).log_first_index > last_index + 8 &&
           sim.StatusOf(sim.Follower()).log_first_index > last_index + 8;
  });
  return behind;
}

// Flips a bit in the middle of each table file of a database. A second call repairs them.
inline void DamageTablesIn(FileSystem& fs, const std::string& database) {
  const std::string folder = database + "/";
  const std::vector<std::string> names = *fs.List(database);
  for (const std::string& name : names) {
    if (!name.ends_with(".sst") || *fs.FileSize(folder + name) < 10'000) continue;
    const auto file = *fs.Open(folder + name, OpenMode::kReadWrite);
    const std::uint64_t middle = *fs.FileSize(folder + name) / 2;
    std::string byte(1, '\0');
    ASSERT_TRUE(file->ReadAt(middle, byte).ok());
    byte[0] ^= 1;
    ASSERT_TRUE(file->WriteAt(middle, byte).ok());
  }
}

inline void DamageTables(SimCluster& sim, int i) {
  DamageTablesIn(sim.machine(i).file_system(), sim.ShardOf(i).db.path());
}

// Makes the next write to a table wait until `healed` is set. The engine then repeats its flush.
inline void HangEngine(SimCluster& sim, int i, const std::shared_ptr<bool>& healed) {
  const auto hang = [&sim, i, healed](const FileCall& /*call*/) {
    while (!*healed && !sim.machine(i).crashed()) sim.Pass(50);
  };
  sim.machine(i).faults().Inject(
      {.ops = {FileOp::kWrite}, .name = ".sst", .times = 1, .code = Code::kNoSpace, .then = hang});
}

// Writes `count` values of 500 KB through node `i`. Each fills a memtable.
// REQUIRES: inline-size is larger than these values.
inline void WriteLargeValues(SimCluster& sim, int i, int count) {
  RespClient client = sim.Connect(i);
  for (int n = 0; n < count; ++n)
    ASSERT_EQ(client.Ask("DEL large\nSETRANGE large 500000 x").substr(3), "500001");
}

// Returns whether the leader has heard that node `i` is fetching a snapshot.
inline bool IsFetching(SimCluster& sim, int i) {
  for (const cluster::MemberStatus& one : sim.StatusOf(sim.Leader()).members) {
    if (one.member.id == sim.StatusOf(i).self) return one.report && one.report->snapshot_bytes > 0;
  }
  return false;
}

inline void ExpectEqualReplicas(SimCluster& sim, int count) {
  sim.AwaitVoters(count);
  const std::string all = std::to_string(count) + " of " + std::to_string(count) + " replicas";
  EXPECT_THAT(sim.Ask(sim.Leader(), "BEACH.CLUSTER COMPARE"),
              testing::AllOf(HasSubstr(all), HasSubstr("are equal")));
}

}  // namespace beachdb::cluster_test
