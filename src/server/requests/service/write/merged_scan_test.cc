// Compares scans over a database and two write sets with a plain map.
#include "service/write/merged_scan.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "tests/support/campaign_seeds.h"
#include "types/body_keys.h"

namespace beachdb::service::merged_scan_test {
namespace {

using Model = std::map<std::string_view, std::string_view>;

// Has keys of clients, and enough keys in one part of a body for several pages.
const std::vector<std::string>& Names() {
  static const std::vector<std::string> kNames = [] {
    std::vector<std::string> names = {"a", "aa", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k"};
    for (std::uint64_t number = 0; number < 300; ++number)
      names.emplace_back(types::PartKey(7, types::Part::kScores).AppendNumber(number));
    names.emplace_back(types::PartKey(7, types::Part::kTreeNodes));
    return names;
  }();
  return kNames;
}

std::string_view AnyName(Random& random) {
  return Names()[random.Uniform(random.OneIn(3) ? 12 : Names().size())];
}

void ChangeAtRandom(Random& random, WriteSet& writes, Model& model) {
  const std::string_view key = AnyName(random), other = AnyName(random);
  if (random.OneIn(12) && key < other) {
    writes.Add({Change::What::kDeleteRange, key, other});
    model.erase(model.lower_bound(key), model.lower_bound(other));
  } else if (random.OneIn(3)) {
    writes.Add({Change::What::kDelete, key});
    model.erase(key);
  } else {
    writes.Add({Change::What::kPut, key, other});
    model[key] = other;
  }
}

void ExpectSameScan(Random& random, const Db& db, WriteSet& writes, const Model& model) {
  const std::string_view from = AnyName(random);
  const std::string_view to = random.OneIn(4) ? Names().back() : AnyName(random);
  if (from >= to) return;
  const ScanOrder order = random.OneIn(2) ? ScanOrder::kForward : ScanOrder::kReverse;
  std::vector<std::pair<std::string, std::string>> seen,
      expected(model.lower_bound(from), model.lower_bound(to));
  if (order == ScanOrder::kReverse) std::reverse(expected.begin(), expected.end());
  int loads_left = static_cast<int>(random.Uniform(3));
  StoredScan stored(db, {.from = from, .to = to, .order = order, .page_loads_left = &loads_left});
  MergedScan scan(stored, writes, from, to);
  while (scan.Next()) {
    if (!scan.exists()) continue;
    seen.emplace_back(scan.record().key, scan.record().value);
    if (!random.OneIn(8)) continue;
    for (std::uint64_t left = scan.Skip(random.Uniform(100)); left > 0; --left)
      seen.push_back(expected.at(seen.size()));
    EXPECT_EQ(scan.record().key, seen.back().first);
  }
  EXPECT_TRUE(stored.status().ok());
  EXPECT_EQ(seen, expected);
}

TEST(MergedScanTest, AScanSeesTheDatabaseUnderAllPendingWrites) {
  const RelaxedAtomic limit = 1u << 30;
  Budget budget(limit);
  Watches watches;
  SimDisk disk;
  SimWorld world(disk, 1, SimWorld::Threads::kInline);
  Result<Db> db =
      Db::Open("/db", {.log = [](LogLevel, std::string_view) {}, .environment = &world});
  ASSERT_TRUE(db.ok());
  ResidentPages::AttachTo(*db, ResidentPages::Mode::kAudited);
  Model model;
  for (CampaignSeeds seeds(100); const auto seed = seeds.Next();) {
    SCOPED_TRACE("seed " + std::to_string(*seed));
    Random random(*seed);
    for (const std::string& name : Names()) {
      if (!random.OneIn(2)) continue;
      ASSERT_TRUE(db->Put(name, name, {Durability::kBuffered}).ok());
      model[name] = name;
    }
    WriteSet lower(watches, budget), upper(watches, budget);
    upper.below = &lower;
    for (WriteSet* writes : {&lower, &upper}) {
      for (std::uint64_t left = random.Uniform(16); left > 0; --left) {
        const WriteSet::Mark mark = writes->mark();
        const Model before = model;
        ChangeAtRandom(random, *writes, model);
        ExpectSameScan(random, *db, *writes, model);
        if (!random.OneIn(4)) continue;
        writes->Rewind(mark);
        model = before;
        ExpectSameScan(random, *db, *writes, model);
      }
    }
    WriteBatch batch;
    ASSERT_TRUE(lower.WriteTo(batch).ok() && upper.WriteTo(batch).ok() && db->Write(batch).ok());
  }
}

}  // namespace
}  // namespace beachdb::service::merged_scan_test
