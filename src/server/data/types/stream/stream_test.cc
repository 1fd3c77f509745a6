#include "types/stream/stream.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "tests/support/campaign_seeds.h"
#include "types/memory_records_test_util.h"
#include "types/stream/stream_group.h"
#include "types/stream/stream_producers.h"

namespace beachdb::types {
namespace {

// Holds one stream, and measures the tombstones at the start of forward scans in an engine that
// never compacts.
class StreamRecords final : public MemoryRecords {
 public:
  StreamRecords() : MemoryRecords(1) {}

  Collection OpenCollection() { return MemoryRecords::Open("s", Type::kStream).value(); }
  Stream Open() { return Stream::Open(OpenCollection()).value(); }

  Status Scan(std::string_view from, std::string_view to, ScanOrder order,
              const RecordVisitor& visit) override {
    if (order == ScanOrder::kForward) {
      const auto first = all.lower_bound(from);
      const std::string_view end =
          first == all.end() ? to : std::min<std::string_view>(to, first->first);
      tombstones_passed_max =
          std::max(tombstones_passed_max,
                   std::distance(tombstones_.lower_bound(from), tombstones_.lower_bound(end)));
    }
    return MemoryRecords::Scan(from, to, order, visit);
  }
  Status Put(const Record& record) override {
    ++writes;
    return MemoryRecords::Put(record);
  }
  Status Delete(std::string_view key) override {
    ++writes;
    tombstones_.emplace(key);
    return MemoryRecords::Delete(key);
  }
  Status DeleteRange(std::string_view from, std::string_view to) override {
    ++writes;
    for (auto at = all.lower_bound(from); at != all.lower_bound(to); ++at)
      tombstones_.insert(at->first);
    return MemoryRecords::DeleteRange(from, to);
  }

  std::uint64_t writes = 0;
  std::ptrdiff_t tombstones_passed_max = 0;

 private:
  std::set<std::string, std::less<>> tombstones_;
};

void AppendEntry(Stream& stream, StreamId id) {
  const std::string value = std::to_string(id.ms);
  const std::string_view fields[] = {"f", value};
  ASSERT_TRUE(stream.Append({id, fields}).ok());
}

std::vector<StreamId> EntryIds(const Stream& stream, StreamRange range, ScanOrder order) {
  std::vector<StreamId> ids;
  const Status visited = stream.Visit(range, order, [&](const StreamEntry& entry) -> Result<bool> {
    EXPECT_EQ(entry.fields.back(), std::to_string(entry.id.ms));
    ids.push_back(entry.id);
    return true;
  });
  EXPECT_TRUE(visited.ok());
  return ids;
}

StreamGroup FindOrCreateGroup(Stream& stream, std::string_view name) {
  std::optional<StreamGroup> group = StreamGroup::Find(stream, name).value();
  return group ? *group : StreamGroup::Create(stream, name).value();
}

void AssignEntry(StreamGroup& group, const PendingEntry& entry) {
  ASSERT_TRUE(group.FindOrAddConsumer(entry.consumer, 1).ok());
  ASSERT_TRUE(group.Assign(entry).ok());
}

void TrimAndCompare(Stream& stream, const StreamTrim& trim, std::set<StreamId>& model) {
  const std::uint64_t excess =
      trim.min_id ? static_cast<std::uint64_t>(
                        std::distance(model.begin(), model.lower_bound(*trim.min_id)))
                  : model.size() - std::min<std::uint64_t>(model.size(), trim.max_length);
  const std::uint64_t trimmed = stream.Trim(trim).value();
  const std::uint64_t allowed = std::min(excess, trim.limit);
  ASSERT_LE(trimmed, allowed);
  EXPECT_LT(allowed - trimmed, trim.is_approximate ? Stream::kBlockEntries : 1);
  model.erase(model.begin(), std::next(model.begin(), static_cast<std::ptrdiff_t>(trimmed)));
}

void ExpectStreamCounters(const Stream& stream, const StreamCounters& want) {
  EXPECT_EQ(stream.counters().last_id, want.last_id);
  EXPECT_EQ(stream.counters().max_deleted_id, want.max_deleted_id);
  EXPECT_EQ(stream.counters().entries_added, want.entries_added);
}

void RunStreamEntriesModel(std::uint64_t seed) {
  StreamRecords records;
  Random random(seed);
  std::set<StreamId> model;
  StreamCounters model_counters;
  for (int step = 0; step < 120; ++step) {
    Stream stream = records.Open();
    const std::uint64_t low = stream.first_id().ms;
    const auto any_id = [&] {
      return StreamId{low + random.Uniform(stream.last_id().ms - low + 2), random.Uniform(2)};
    };
    const std::uint64_t choice = random.Uniform(8);
    if (choice < 3) {
      for (std::uint64_t n = random.Uniform(random.OneIn(4) ? 150 : 4); n > 0; --n) {
        const StreamId last = stream.last_id();
        model_counters.last_id = random.OneIn(2) ? last.Next() : StreamId{last.ms + 1, 0};
        ++model_counters.entries_added;
        AppendEntry(stream, model_counters.last_id);
        model.insert(model_counters.last_id);
      }
    } else if (choice < 5) {
      for (const StreamId id : {any_id(), random.OneIn(2) ? stream.first_id() : stream.last_id()}) {
        if (model.contains(id) && id > model_counters.max_deleted_id)
          model_counters.max_deleted_id = id;
        EXPECT_EQ(stream.Erase(id).value(), model.erase(id) == 1);
      }
    } else if (choice < 7) {
      StreamTrim trim{.max_length = random.Uniform(200), .is_approximate = !random.OneIn(3)};
      if (random.OneIn(2)) trim.min_id = any_id();
      if (trim.is_approximate && random.OneIn(2)) trim.limit = 1 + random.Uniform(150);
      TrimAndCompare(stream, trim, model);
    } else {
      StreamCounters counters = stream.counters();
      counters.last_id = any_id();
      const bool is_allowed = model.empty() || counters.last_id >= *model.rbegin();
      EXPECT_EQ(stream.SetCounters(counters).ok(), is_allowed);
      if (is_allowed) model_counters.last_id = counters.last_id;
    }
    ASSERT_TRUE(stream.Save().ok());
    const Status checked = CheckStream(records.OpenCollection());
    ASSERT_TRUE(checked.ok()) << "step " << step << ": " << checked.error().ToString();
    ASSERT_EQ(stream.size(), model.size());
    ExpectStreamCounters(records.Open(), model_counters);
    ASSERT_FALSE(testing::Test::HasFailure()) << "step " << step;
    if (model.empty()) continue;
    EXPECT_EQ(stream.NewestId().value(), *model.rbegin());
    const StreamRange range{any_id(), any_id()};
    std::vector<StreamId> want;
    if (range.from <= range.to)
      want.assign(model.lower_bound(range.from), model.upper_bound(range.to));
    const ScanOrder order = random.OneIn(2) ? ScanOrder::kForward : ScanOrder::kReverse;
    if (order == ScanOrder::kReverse) std::reverse(want.begin(), want.end());
    ASSERT_EQ(EntryIds(records.Open(), range, order), want);
  }
}

void RunStreamGroupsModel(std::uint64_t seed) {
  using Owners = std::map<StreamId, std::string>;
  StreamRecords records;
  Random random(seed);
  std::map<std::string, Owners> model;
  for (std::uint64_t step = 0; step < 150; ++step) {
    Stream stream = records.Open();
    const std::string name = random.OneIn(5) ? "" : "g";
    const std::string consumer(random.Uniform(3), 'c');
    StreamGroup group = FindOrCreateGroup(stream, name);
    Owners& owners = model[name];
    for (int i = 0; i < 4; ++i) {
      const StreamId id{step / 8 + random.Uniform(8), 0};
      if (random.OneIn(2)) {
        AssignEntry(group, {id, consumer});
        owners[id] = consumer;
      } else {
        EXPECT_EQ(group.Acknowledge(id).value(), owners.erase(id) == 1);
      }
    }
    StreamConsumer* const found = group.FindConsumer(consumer).value();
    if (found != nullptr && random.OneIn(20)) {
      ASSERT_TRUE(group.RemoveConsumer(*found).ok());
      std::erase_if(owners, [&](const auto& owner) { return owner.second == consumer; });
    }
    ASSERT_TRUE(group.Save().ok());
    Owners stored;
    const auto collect = [&](const PendingEntry& entry) -> Result<bool> {
      stored[entry.id] = entry.consumer;
      return true;
    };
    ASSERT_TRUE(
        FindOrCreateGroup(stream, name).VisitPending({}, ScanOrder::kForward, collect).ok());
    ASSERT_EQ(stored, owners);
    if (random.OneIn(60)) {
      ASSERT_TRUE(group.Destroy().ok());
      model.erase(name);
    }
    const Status checked = CheckStream(records.OpenCollection());
    ASSERT_TRUE(checked.ok()) << "step " << step << ": " << checked.error().ToString();
    ASSERT_EQ(records.Open().group_count(), model.size());
  }
}

TEST(StreamTest, EntriesAndGroupsMatchAModel) {
  for (CampaignSeeds seeds(1); const auto seed = seeds.Next();) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    RunStreamEntriesModel(*seed);
    RunStreamGroupsModel(*seed);
  }
}

TEST(StreamTest, ApproximateTrimmingScansAndDeletesOncePerBlock) {
  constexpr std::uint64_t kEntries = 1000, kBlocks = kEntries / Stream::kBlockEntries;
  for (const bool by_id : {false, true}) {
    StreamRecords records;
    for (std::uint64_t i = 1; i <= kEntries; ++i) {
      Stream stream = records.Open();
      AppendEntry(stream, {1000 + i, 0});
      StreamTrim trim{.max_length = 150, .is_approximate = true};
      if (by_id) trim.min_id = {1000 + i - 149, 0};
      ASSERT_TRUE(stream.Trim(trim).ok() && stream.Save().ok());
      ASSERT_LT(stream.size(), 150 + Stream::kBlockEntries);
    }
    EXPECT_LE(records.scans, (by_id ? 2 : 1) * kBlocks);
    EXPECT_LE(records.writes, 2 * kEntries + kBlocks + 2);
    EXPECT_EQ(records.tombstones_passed_max, 0);
  }
}

TEST(StreamTest, ApproximateTrimmingWorksAfterTheLastIdWasLowered) {
  StreamRecords records;
  Stream stream = records.Open();
  for (std::uint64_t i = 1; i <= 3; ++i) AppendEntry(stream, {1000 + i, 0});
  // This trim removes nothing, and sets the trim hint to the newest ID.
  ASSERT_EQ(stream.Trim({.min_id = StreamId{1002, 0}, .is_approximate = true}).value(), 0u);
  ASSERT_EQ(stream.Trim({.max_length = 0}).value(), 3u);
  ASSERT_TRUE(stream.SetCounters({}).ok());
  for (std::uint64_t i = 1; i <= 150; ++i) AppendEntry(stream, {i, 0});
  EXPECT_EQ(stream.Trim({.min_id = StreamId{120, 0}, .is_approximate = true}).value(),
            Stream::kBlockEntries);
}

TEST(StreamTest, TheLagIsUnknownAfterADeletionAtOrAfterTheLastDeliveredEntry) {
  // The stream has the entries 1 to 5, and the group has read up to 3. Redis reports the same lags.
  const struct {
    std::uint64_t deleted;
    std::optional<std::int64_t> lag;
  } kCases[] = {{2, 2}, {3, std::nullopt}, {4, std::nullopt}};
  for (const auto& [deleted, lag] : kCases) {
    StreamRecords records;
    Stream stream = records.Open();
    StreamGroup group = FindOrCreateGroup(stream, "g");
    for (std::uint64_t i = 1; i <= 5; ++i) AppendEntry(stream, {i, 0});
    for (std::uint64_t i = 1; i <= 3; ++i) group.Advance({i, 0});
    ASSERT_EQ(group.Lag(), 2);
    ASSERT_TRUE(stream.Erase({deleted, 0}).value());
    EXPECT_EQ(group.Lag(), lag) << "after deleting entry " << deleted;
  }
}

TEST(StreamTest, AQueueDoesNotScanTheTombstonesOfItsPast) {
  constexpr std::uint64_t kInFlight = 5;
  StreamRecords records;
  const auto stop = [](const auto&) -> Result<bool> { return false; };
  for (std::uint64_t i = 1; i <= 200; ++i) {
    Stream stream = records.Open();
    AppendEntry(stream, {i, 0});
    StreamGroup group = FindOrCreateGroup(stream, "g");
    AssignEntry(group, {{i, 0}, "c"});
    if (i > kInFlight) {
      ASSERT_TRUE(group.Acknowledge({i - kInFlight, 0}).value());
      ASSERT_TRUE(stream.Erase({i - kInFlight, 0}).value());
    }
    ASSERT_TRUE(group.Save().ok());
    ASSERT_TRUE(stream.Visit({}, ScanOrder::kForward, stop).ok());
    ASSERT_TRUE(group.VisitPending({}, ScanOrder::kForward, stop).ok());
    ASSERT_TRUE(group.VisitPendingOf(*group.FindConsumer("c").value(), {}, stop).ok());
  }
  EXPECT_LE(records.tombstones_passed_max, 32);

  const std::uint64_t writes = records.writes;
  Stream stream = records.Open();
  StreamGroup group = FindOrCreateGroup(stream, "g");
  ASSERT_TRUE(group.FindOrAddConsumer("c", 2).ok() && group.Save().ok());
  EXPECT_EQ(records.writes, writes) << "saving an unchanged group must write nothing";
}

TEST(StreamTest, CheckFindsEachMissingMalformedOrStrayRecord) {
  StreamRecords records;
  Stream stream = records.Open();
  StreamGroup group = FindOrCreateGroup(stream, "g");
  for (std::uint64_t i = 1; i <= 3; ++i) {
    AppendEntry(stream, {i, 0});
    AssignEntry(group, {{i, 0}, i == 1 ? "a" : "b"});
  }
  ASSERT_TRUE(group.Save().ok());
  StreamGroup queued = FindOrCreateGroup(stream, "queued");
  ASSERT_TRUE(queued.Release({1, 0}, 1).ok());
  AssignEntry(queued, {{2, 0}, "a"});
  StreamProducers producers(stream);
  ASSERT_TRUE(producers.Configure({}).ok() && producers.Add("p", {"m", {1, 0}}).ok());
  ASSERT_TRUE(queued.Save().ok());
  ASSERT_TRUE(CheckStream(records.OpenCollection()).ok());
  const auto intact = records.all;
  const auto expect_damage = [&](const char* damage) {
    const Status checked = CheckStream(records.OpenCollection());
    EXPECT_TRUE(!checked.ok() && checked.error().code() == Code::kCorruption) << damage;
    records.all = intact;
  };
  for (const auto& [key, stored] : intact) {
    SCOPED_TRACE(testing::PrintToString(key));
    if (!stored.is_metadata && !key.starts_with(kBodyPrefix)) continue;
    records.all[key].value += '\xff';
    expect_damage("a longer value");
    if (!stored.value.empty()) {
      records.all[key].value.pop_back();
      expect_damage("a shorter value");
    }
    if (stored.is_metadata) continue;
    records.all.erase(key);
    expect_damage("a missing record");
    records.all[key + "x"] = stored;
    expect_damage("a stray record");
  }
}

}  // namespace
}  // namespace beachdb::types
