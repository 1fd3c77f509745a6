// Checks that a snapshot has the jobs of open receipts where their return puts them.
#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/try.h"
#include "rdb/reader.h"
#include "tests/cluster/sharded/rdb_file.h"
#include "tests/cluster/sharded/sharded_cluster.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::cluster_test {
namespace {

// The shortened rows of each key, by its database, name, type and expiry time.
using ExportedKeys = std::map<std::string, std::vector<std::string>>;

Result<ExportedKeys> ReadExportedKeys(std::string_view file) {
  rdb::Reader reader([&]() -> Result<std::string_view> { return std::exchange(file, {}); }, {});
  ExportedKeys keys;
  while (true) {
    ASSIGN_OR_RETURN(const rdb::Key* const key, reader.NextKey());
    if (key == nullptr) return keys;
    const bool is_list = key->type == rdb::ValueType::kList;
    auto& rows = keys[fmt::format("{} {} {} {}", key->database, key->name,
                                  static_cast<int>(key->type), key->expires_at_ms.value_or(0))];
    while (true) {
      ASSIGN_OR_RETURN(const rdb::Row row, reader.NextRow());
      if (row.empty()) break;
      rows.push_back(fmt::format("{}", fmt::join(row, " ")).substr(0, 20));
    }
    if (!is_list) std::ranges::sort(rows);
  }
}

// Leaves receipts in queues of all types. Some queues become empty, and some members come again.
void PopAtRandom(ShardedCluster& sim, Random& random) {
  constexpr const char* kPushes[] = {"RPUSH {0} a{1} b{1} c{1}", "SADD {0} a{2} b{1}",
                                     "ZADD {0} {1} a{2} -inf b{1} 0.1 c{1}"};
  constexpr const char* kPops[][2] = {{"LPOP", "RPOP"}, {"SPOP", "SPOP"}, {"ZPOPMIN", "ZPOPMAX"}};
  RespClient worker = sim.Connect(0);
  for (int i = 0; i < 80; ++i) {
    const std::uint64_t type = random.Uniform(3), shard = 4 + random.Uniform(2);
    const std::string queue = KeyIn(shard, fmt::format("{}q", type));
    std::string lines = fmt::format("SELECT {}\n", random.OneIn(4) ? 15 : 0);
    if (random.OneIn(2)) {
      lines += fmt::format(fmt::runtime(kPushes[type]), queue, i, random.Uniform(3));
      if (shard != 4) lines += fmt::format("\nPEXPIREAT {} 9000000000000", queue);
      worker.Ask(lines);
    } else {
      sim.Ask(0, lines + fmt::format("{} {} {}", kPops[type][random.Uniform(2)], queue,
                                     1 + random.Uniform(4)));
    }
  }
  // A worker of RQ has moved these jobs. One intermediate list has another job too.
  worker.Ask("SELECT 2\nRPUSH rq:queue:a a b\nRPUSH rq:queue:b c\nRPUSH rq:queue:b:intermediate d");
  for (const char* queue : {"rq:queue:a", "rq:queue:b"})
    sim.Ask(0, fmt::format("SELECT 2\nLMOVE {0} {0}:intermediate LEFT RIGHT", queue));
  // These receipts fill more than one page, and their database has no key.
  worker.Ask("SELECT 3");
  for (const char letter : {'a', 'b', 'c', 'd'}) {
    EXPECT_EQ(worker.AskWords({"RPUSH", "large q", std::string(750'000, letter)}), "1");
    sim.Ask(0, "SELECT 3\nLPOP \"large q\"");
  }
}

void ExpectSnapshotToEqualReturn(bool is_sharded) {
  for (CampaignSeeds seeds(1); const auto seed = seeds.Next();) {
    SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", *seed));
    ShardedCluster sim(*seed);
    Random random(*seed);
    sim.settings.raft_log_size = 64u << 20;
    sim.settings.job_queues = "*q";
    sim.settings.job_queues_hold = 600 * kSecond;
    sim.settings.job_queues_trust_close = 0;
    sim.settings.inline_elements = 4;
    sim.RunChecked([&] {
      is_sharded ? sim.FormFixed() : sim.Form(3);
      PopAtRandom(sim, random);
      const Result<ExportedKeys> open = ReadExportedKeys(RdbFileFrom(sim, sim.size() - 1));
      ASSERT_TRUE(open.ok()) << open.error().ToString();
      ASSERT_EQ(sim.Ask(0, "SELECT 3\nDBSIZE"), "OK, 0") << "the jobs have returned too early";

      // A new hold time restarts the ageing, so all jobs return in one round and keep their order.
      EXPECT_EQ(sim.Ask(0, "CONFIG SET job-queues-hold 1s"), "OK");
      sim.WaitUntil("the jobs have returned",
                    [&] { return sim.Ask(0, "BEACH.STORED RECEIPTS") == "0"; });
      const Result<ExportedKeys> returned = ReadExportedKeys(RdbFileFrom(sim, 0));
      ASSERT_TRUE(returned.ok()) << returned.error().ToString();
      EXPECT_EQ(*open, *returned);
    });
  }
}

TEST(UnshardedReceiptsTest, ASnapshotHasTheJobsAsTheyReturn) { ExpectSnapshotToEqualReturn(false); }
TEST(ShardedReceiptsTest, ASnapshotHasTheJobsAsTheyReturn) { ExpectSnapshotToEqualReturn(true); }

}  // namespace
}  // namespace beachdb::cluster_test
