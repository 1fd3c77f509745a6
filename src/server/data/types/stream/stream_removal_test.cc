// Tests the large removals of streams, with limits that make a few entries a large number.
#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "tests/support/campaign_seeds.h"
#include "types/memory_records_test_util.h"
#include "types/stream/stream_group.h"

namespace beachdb::types {
namespace stream_removal_test {

using Owners = std::map<StreamId, std::string>;
constexpr StreamLimits kSmallLimits{.indexed_entries_min = 40,
                                    .segment_entries = 8,
                                    .pending_removals_max = 6,
                                    .cleanup_records = 20};

// Changes a stream and its model together. Each function works like one command.
struct Queue {
  explicit Queue(const StreamLimits& its_limits) : limits(its_limits) {}

  Stream Open() { return Stream::Open(records.Open("s", Type::kStream).value(), limits).value(); }
  static StreamGroup OpenGroup(Stream& stream, const std::string& name) {
    std::optional<StreamGroup> group = StreamGroup::Find(stream, name).value();
    return group ? *group : StreamGroup::Create(stream, name).value();
  }

  void Append(std::uint64_t count) {
    Stream stream = Open();
    const std::string_view fields[] = {"f", "v"};
    for (; count > 0; --count) {
      ASSERT_TRUE(stream.Append({{stream.last_id().ms + 1, 0}, fields}).ok());
      entries.insert(stream.last_id());
    }
    ASSERT_TRUE(stream.Save().ok());
  }

  // Delivers the entries from `from` on, and takes them from their former consumers.
  void Deliver(const std::string& name, const std::string& consumer, StreamId from, int count) {
    Stream stream = Open();
    StreamGroup group = OpenGroup(stream, name);
    Owners& owners = groups[name];
    ASSERT_TRUE(group.FindOrAddConsumer(consumer, 1).ok());
    for (auto id = entries.lower_bound(from); id != entries.end() && count > 0; ++id, --count) {
      ASSERT_TRUE(group.Assign({*id, consumer}).ok());
      owners[*id] = consumer;
      group.last_delivered = std::max(group.last_delivered, *id);
    }
    delivered[name] = group.last_delivered;
    ASSERT_TRUE(group.Save().ok());
  }

  void Acknowledge(const std::string& name, StreamId from, std::uint64_t count) {
    Stream stream = Open();
    StreamGroup group = OpenGroup(stream, name);
    for (StreamId id = from; id.ms < from.ms + count; ++id.ms)
      ASSERT_EQ(group.Acknowledge(id).value(), groups[name].erase(id) == 1);
    ASSERT_TRUE(group.Save().ok());
  }

  void RemoveConsumer(const std::string& name, const std::string& consumer) {
    Stream stream = Open();
    StreamGroup group = OpenGroup(stream, name);
    StreamConsumer* const found = group.FindConsumer(consumer).value();
    if (found == nullptr) return;
    ASSERT_TRUE(group.RemoveConsumer(*found).ok() && group.Save().ok());
    std::erase_if(groups[name], [&](const auto& owner) { return owner.second == consumer; });
  }

  void Destroy(const std::string& name) {
    Stream stream = Open();
    ASSERT_TRUE(OpenGroup(stream, name).Destroy().ok());
    groups.erase(name);
    delivered.erase(name);
  }

  void Erase(StreamId id) {
    Stream stream = Open();
    ASSERT_EQ(stream.Erase(id).value(), entries.erase(id) == 1);
    ASSERT_TRUE(stream.Save().ok());
  }

  // Deletes the newest entries, and lets later entries use their IDs again.
  void Rewind(StreamId last) {
    while (!entries.empty() && *entries.rbegin() > last) Erase(*entries.rbegin());
    Stream stream = Open();
    ASSERT_TRUE(stream.SetCounters({last, {}, stream.counters().entries_added}).ok());
    ASSERT_TRUE(stream.Save().ok());
  }

  bool IsReferenced(StreamId id) {
    return std::any_of(groups.begin(), groups.end(), [&](const auto& group) {
      return id > delivered[group.first] || group.second.contains(id);
    });
  }

  void DropReferences(const std::vector<StreamId>& removed) {
    for (auto& [name, owners] : groups) {
      const auto begin = owners.lower_bound(removed.front());
      const auto end = owners.upper_bound(removed.back());
      if (std::cmp_greater(std::distance(begin, end), limits.pending_removals_max))
        owners.erase(begin, end);
      for (const StreamId id : removed) owners.erase(id);
    }
  }

  void Trim(const StreamTrim& trim) {
    std::vector<StreamId> due;
    for (const StreamId id : entries) {
      if (trim.min_id ? id >= *trim.min_id : entries.size() - due.size() <= trim.max_length) break;
      if (due.size() == trim.limit) break;
      if (trim.references != ReferencePolicy::kSpare || !IsReferenced(id)) due.push_back(id);
    }
    Stream stream = Open();
    const std::uint64_t trimmed = stream.Trim(trim).value();
    ASSERT_TRUE(stream.Save().ok());
    const bool removes_blocks = trim.is_approximate && trim.references == ReferencePolicy::kKeep;
    ASSERT_LE(trimmed, due.size());
    ASSERT_LT(due.size() - trimmed, removes_blocks ? Stream::kBlockEntries : 1);
    due.resize(trimmed);
    for (const StreamId id : due) entries.erase(id);
    if (trim.references == ReferencePolicy::kDelete && !due.empty()) DropReferences(due);
  }

  // Runs one step like the sweeper, and returns false if none was scheduled.
  bool CleanUp() {
    Stream stream = Open();
    if (records.all.erase(CleanupKey(0, stream.collection().metadata.id)) == 0) return false;
    EXPECT_TRUE(StreamGroup::CleanUp(stream).ok());
    return true;
  }

  void Compare(StreamRange range, ScanOrder order) {
    Stream stream = Open();
    const Status checked = CheckStream(stream.collection());
    ASSERT_TRUE(checked.ok()) << checked.error().ToString();
    std::set<StreamId> ids;
    const auto collect_id = [&](const StreamEntry& entry) -> Result<bool> {
      return ids.insert(entry.id).second;
    };
    ASSERT_TRUE(stream.Visit({}, order, collect_id).ok());
    ASSERT_EQ(ids, entries);
    for (const auto& [name, owners] : groups) {
      const StreamGroup group = OpenGroup(stream, name);
      ASSERT_EQ(group.pending_count(), owners.size());
      Owners stored;
      const auto collect = [&](const PendingEntry& entry) -> Result<bool> {
        return stored.emplace(entry.id, entry.consumer).second;
      };
      ASSERT_TRUE(group.VisitPending(range, order, collect).ok());
      ASSERT_EQ(stored, Owners(owners.lower_bound(range.from), owners.upper_bound(range.to)));
    }
  }

  StreamLimits limits;
  MemoryRecords records{1};
  std::set<StreamId> entries;
  std::map<std::string, Owners> groups;
  std::map<std::string, StreamId> delivered;
};

StreamTrim RandomTrim(Random& random, const Queue& queue, StreamId id) {
  StreamTrim trim{.max_length = queue.entries.size() - random.Uniform(queue.entries.size() + 1),
                  .is_approximate = random.OneIn(3),
                  .references = static_cast<ReferencePolicy>(random.Uniform(3))};
  if (random.OneIn(2)) trim.min_id = id;
  if (trim.is_approximate && random.OneIn(2)) trim.limit = 1 + random.Uniform(150);
  return trim;
}

void RunRandomStep(Random& random, Queue& queue) {
  const std::uint64_t low = queue.entries.empty() ? 0 : queue.entries.begin()->ms - 1;
  const StreamId id{low + random.Uniform(queue.Open().last_id().ms - low + 2), 0};
  const std::string group = random.OneIn(4) ? "h" : "g";
  const std::string consumer(random.Uniform(3), 'c');
  const std::uint64_t count = 1 + random.Uniform(random.OneIn(2) ? 150 : 4);
  const std::uint64_t choice = random.Uniform(40);
  if (choice < 7) return queue.Append(queue.entries.size() < 250 ? count : 1);
  if (choice < 19) return queue.Deliver(group, consumer, id, static_cast<int>(count));
  if (choice < 23) return queue.Erase(id);
  if (choice < 27) return queue.Trim(RandomTrim(random, queue, id));
  if (choice < 28) return queue.Rewind(std::min(id, queue.Open().last_id()));
  if (choice < 32) return static_cast<void>(queue.CleanUp());
  if (!queue.groups.contains(group)) return;
  if (choice < 35) return queue.Acknowledge(group, id, count);
  choice < 39 ? queue.RemoveConsumer(group, consumer) : queue.Destroy(group);
}

TEST(StreamRemovalTest, AllRemovalsMatchAModel) {
  for (CampaignSeeds seeds(4); const auto seed = seeds.Next();) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    Random random(*seed);
    Queue queue(kSmallLimits);
    if (*seed % 2 == 0) queue.limits.segment_entries = 80;
    queue.Append(1);
    for (int step = 0; step < 200 && !HasFailure(); ++step) {
      SCOPED_TRACE(step);
      RunRandomStep(random, queue);
      const StreamId from{random.OneIn(2) ? 0 : random.Uniform(queue.Open().last_id().ms + 1), 0};
      queue.Compare({from}, random.OneIn(2) ? ScanOrder::kForward : ScanOrder::kReverse);
    }
    ASSERT_FALSE(HasFailure());
    while (queue.CleanUp()) queue.Compare({}, ScanOrder::kForward);
    queue.Trim({.max_length = 3});
    EXPECT_EQ(queue.Open().collection().metadata.extensions, 0);
  }
}

TEST(StreamRemovalTest, ATrimInTheMiddleReadsOneSegment) {
  for (const StreamTrim& trim :
       {StreamTrim{.max_length = 1001}, StreamTrim{.min_id = StreamId{1003, 0}},
        StreamTrim{.min_id = StreamId{1003, 0}, .is_approximate = true},
        StreamTrim{.max_length = 1001, .references = ReferencePolicy::kDelete},
        StreamTrim{.max_length = 1001, .references = ReferencePolicy::kSpare}}) {
    Queue queue(kSmallLimits);
    queue.limits.segment_entries = 50;
    queue.Append(2000);
    queue.Deliver("g", "c", {}, 900);
    queue.Deliver("g", "d", {2000, 0}, 1);
    if (trim.references == ReferencePolicy::kSpare) queue.RemoveConsumer("g", "c");
    queue.records.accesses = 0;
    queue.Trim(trim);
    EXPECT_LT(queue.records.accesses, 250u);
    EXPECT_LE(queue.entries.size(), 1001u);
    queue.Compare({}, ScanOrder::kForward);
  }
}

TEST(StreamRemovalTest, NeitherTheRemovalOfAConsumerNorLaterReadsVisitItsEntries) {
  Queue queue(kSmallLimits);
  queue.Append(1000);
  queue.Deliver("g", "live", {}, 1000);
  queue.Deliver("g", "dead", {2, 0}, 998);
  queue.records.accesses = 0;
  queue.RemoveConsumer("g", "dead");
  queue.Deliver("g", "dead", {500, 0}, 1);
  Stream stream = queue.Open();
  std::string owners;
  const auto collect = [&](const PendingEntry& entry) -> Result<bool> {
    owners += entry.consumer + std::to_string(entry.id.ms);
    return true;
  };
  ASSERT_TRUE(Queue::OpenGroup(stream, "g").VisitPending({}, ScanOrder::kForward, collect).ok());
  EXPECT_EQ(owners, "live1dead500live1000");
  EXPECT_LT(queue.records.accesses, 300u);

  const std::size_t records = queue.records.all.size();
  while (queue.CleanUp()) {
  }
  EXPECT_EQ(records - queue.records.all.size(), 997u + 1) << "the records and the request";
  queue.Compare({}, ScanOrder::kReverse);
}

TEST(StreamRemovalTest, AConsumerWhoseEntriesPrecedeAllOthersLeavesNothingToCleanUp) {
  Queue queue(kSmallLimits);
  queue.Append(30);
  queue.Deliver("g", "dead", {}, 25);
  queue.Deliver("g", "live", {26, 0}, 5);
  queue.RemoveConsumer("g", "dead");
  EXPECT_EQ(queue.Open().collection().metadata.extensions, 0);
  EXPECT_FALSE(queue.CleanUp());
  queue.Compare({}, ScanOrder::kForward);
}

TEST(StreamRemovalTest, ATrimThatSparesEveryOtherEntryEndsEarlyAndCanBeRepeated) {
  Queue queue(kSmallLimits);
  queue.limits.scattered_removals_max = 20;
  queue.Append(100);
  for (std::uint64_t ms = 2; ms <= 100; ms += 2) queue.Deliver("g", "c", {ms, 0}, 1);
  Stream stream = queue.Open();
  const StreamTrim trim{.references = ReferencePolicy::kSpare};
  const std::uint64_t first = stream.Trim(trim).value();
  EXPECT_TRUE(first >= 20 && first < 30) << first;
  while (stream.Trim(trim).value() > 0) {
  }
  EXPECT_EQ(stream.size(), 50u);
  EXPECT_TRUE(stream.Save().ok() && CheckStream(stream.collection()).ok());
}

TEST(StreamRemovalTest, CheckFindsDamageInTheIndexAndInAGroupWithAbandonedRecords) {
  Queue queue(kSmallLimits);
  queue.Append(60);
  queue.Deliver("g", "live", {}, 10);
  queue.Deliver("g", "dead", {2, 0}, 8);
  queue.RemoveConsumer("g", "dead");
  const Collection collection = queue.Open().collection();
  const auto intact = queue.records.all;
  for (const auto& [key, stored] : intact) {
    if (!stored.is_metadata && !key.starts_with(collection.KeyOf(Part::kTreeNodes)) &&
        !key.starts_with(collection.KeyOf(Part::kGroups) + 'n'))
      continue;
    std::vector<std::string> damaged = {stored.value + '\x01'};
    for (std::size_t size = 0; size < stored.value.size(); ++size)
      damaged.push_back(stored.value.substr(0, size));
    if (!stored.is_metadata && stored.value.size() == 1) damaged.emplace_back("\x07");
    for (const std::string& value : damaged) {
      queue.records.all = intact;
      queue.records.all[key].value = value;
      const Result<Collection> opened = queue.records.Open("s", Type::kStream);
      EXPECT_FALSE(opened.ok() && CheckStream(*opened).ok()) << testing::PrintToString(value);
    }
  }
}

}  // namespace stream_removal_test
}  // namespace beachdb::types
