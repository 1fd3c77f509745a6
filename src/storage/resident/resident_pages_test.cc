// Compares the pages with a plain map, and checks what the cache loads and how much it keeps.
#include "resident/resident_pages.h"

#include <algorithm>
#include <atomic>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::resident_pages_test {
namespace {

using Model = std::map<std::string, std::string>;
using Records = std::vector<std::pair<std::string, std::string>>;

std::string BodyPrefix(std::uint64_t body) {
  std::string key(kPagedPrefix);
  PutFixed64(key, __builtin_bswap64(body));
  return key;
}

std::string KeyOf(std::uint64_t body, std::uint64_t member, char part = 'm') {
  return BodyPrefix(body) + part + fmt::format("{:06}", member);
}

Records RecordsOf(const Page& page) {
  Records records;
  for (std::size_t i = 0; i < page.size(); ++i) records.emplace_back(page.key(i), page.value(i));
  return records;
}

Records RecordsWithin(const Model& model, const Page& page) {
  return {model.lower_bound(std::string(page.from())), model.lower_bound(std::string(page.to()))};
}

class Database {
 public:
  explicit Database(std::size_t memory = 64u << 20, std::size_t write_buffer = 256u << 10)
      : db(Db::OpenInMemory({.memory_budget = memory,
                             .write_buffer = write_buffer,
                             .log = [](LogLevel, std::string_view) {}})
               .value()) {
    ResidentPages::AttachTo(db, ResidentPages::Mode::kNormal);
  }

  ResidentPages& pages() const { return *ResidentPages::Of(db); }
  // Looks for a page as one command does.
  PageRef Find(const PagePosition& position, const Snapshot* snapshot = nullptr) const {
    int loads_left = 16;
    return pages().Find(position, snapshot, loads_left);
  }
  // After a miss it reads the engine, which puts the block into the cache from which pages load.
  PageRef Find(const std::string& key) const {
    PageRef page = Find(PagePosition(key));
    if (page == nullptr) EXPECT_TRUE(db.Get(key).ok());
    return page;
  }
  void Fill(std::uint64_t body, std::uint64_t members, const std::string& value) {
    WriteBatch batch;
    for (std::uint64_t i = 0; i < members; ++i) ASSERT_TRUE(batch.Put(KeyOf(body, i), value).ok());
    ASSERT_TRUE(db.Write(batch).ok());
  }

  Db db;
};

// Writes and reads at random. Its keys include prefixes of each other, and long shared prefixes.
class RandomRun {
 public:
  explicit RandomRun(std::uint64_t seed) : random_(seed), members_(20u << random_.Uniform(6)) {}

  void Step() {
    if (random_.OneIn(3)) Write();
    if (random_.OneIn(300)) ASSERT_TRUE(database_.db.Flush().ok());
    if (random_.OneIn(50)) past_.emplace(database_.db.GetSnapshot(), model_);
    Read();
    for (const auto& [page, records] : held_) ASSERT_EQ(RecordsOf(*page), records);
  }
  int hits() const { return hits_; }
  int prefetched_hits() const { return prefetched_hits_; }

 private:
  std::string AnyKey() {
    const std::uint64_t body = random_.OneIn(4) ? 33 : 1;
    const char part = random_.OneIn(4) ? 'n' : 'm';
    const std::uint64_t member = random_.OneIn(3) ? next_member_++ : random_.Uniform(members_);
    std::string key = KeyOf(body, member % members_, part);
    if (random_.OneIn(4)) key.insert(kPagedPartSize, 9, random_.OneIn(2) ? '\0' : '\xff');
    if (random_.OneIn(20)) key.resize(kPagedPartSize + random_.Uniform(6));
    return random_.OneIn(10) ? key + '\0' : key;
  }

  void Write() {
    WriteBatch batch;
    const bool drains = random_.OneIn(4);
    for (std::uint64_t left = 1 + random_.Uniform(random_.OneIn(8) ? 200 : 4); left > 0; --left) {
      const std::string key = AnyKey();
      const std::string value(random_.Uniform(random_.OneIn(400) ? 5000 : 40),
                              static_cast<char>(random_.Next()));
      if (const std::string end = AnyKey(); random_.OneIn(500) && key < end) {
        ASSERT_TRUE(batch.DeleteRange(key, end).ok());
        model_.erase(model_.lower_bound(key), model_.lower_bound(end));
      } else if (drains || random_.OneIn(5)) {
        ASSERT_TRUE(batch.Delete(key).ok());
        model_.erase(key);
      } else {
        ASSERT_TRUE(batch.Put(key, value).ok());
        model_[key] = value;
      }
    }
    if (random_.OneIn(400)) {
      ASSERT_TRUE(batch.DeleteRange("a", "\xff\xff\xff").ok());
      model_.clear();
    }
    ASSERT_TRUE(database_.db.Write(batch).ok());
  }

  void Read() {
    const std::string key = AnyKey();
    std::string part_end = key.substr(0, kPagedPartSize);
    ++part_end.back();
    const bool is_forward = random_.OneIn(2) || key.size() == kPagedPartSize;
    const PagePosition position(key, !is_forward && random_.OneIn(10) ? part_end : key,
                                is_forward ? ScanOrder::kForward : ScanOrder::kReverse);
    const bool is_past = past_ && random_.OneIn(4);
    PageRef page = database_.Find(position, is_past ? &past_->first : nullptr);
    if (page == nullptr) return;
    ++hits_;
    const Model& model = is_past ? past_->second : model_;
    ASSERT_TRUE(position.IsAfter(page->from()) && position.IsBefore(page->to()));
    ASSERT_EQ(RecordsOf(*page), RecordsWithin(model, *page));
    const std::string other = key.substr(0, kPagedPartSize) + AnyKey().substr(kPagedPartSize);
    const Records records_of_page = RecordsOf(*page);
    for (const std::string& bound : {key, other, part_end}) {
      ASSERT_EQ(static_cast<std::ptrdiff_t>(page->CountBelow(bound)),
                std::ranges::count_if(records_of_page,
                                      [&](const auto& record) { return record.first < bound; }));
    }
    ASSERT_NO_FATAL_FAILURE(ReadPrefetched(key, is_past ? &past_->first : nullptr, model));
    if (is_forward) {
      const auto found = model.find(key);
      ASSERT_EQ(page->Get(key), found == model.end()
                                    ? std::nullopt
                                    : std::optional<std::string_view>(found->second));
    }
    if (!random_.OneIn(20)) return;
    Records records = RecordsOf(*page);
    held_.emplace_back(std::move(page), std::move(records));
    if (held_.size() > 2) held_.pop_front();
  }

  // The keys that are read may be others than those that were prefetched.
  void ReadPrefetched(const std::string& first, const Snapshot* snapshot, const Model& model) {
    std::vector<std::string> keys = {first};
    while (keys.size() < PageList::kPrefetchMax)
      keys.push_back(first.substr(0, kPagedPartSize) + AnyKey().substr(kPagedPartSize));
    PrefetchedPages prefetched;
    database_.pages().Prefetch(std::vector<std::string_view>(keys.begin(), keys.end()), snapshot,
                               prefetched);
    const Snapshot* const other_state = snapshot == nullptr && past_ ? &past_->first : nullptr;
    if (other_state != snapshot) {
      ASSERT_EQ(prefetched.Take(first, other_state).page, nullptr);
    }
    for (std::string& key : keys) {
      if (random_.OneIn(4)) key = AnyKey();
      const PrefetchedPages::Place place = prefetched.Take(key, snapshot);
      if (place.page == nullptr) continue;
      ++prefetched_hits_;
      ASSERT_TRUE(place.page->from() <= key && key < place.page->to());
      const auto found = model.find(key);
      ASSERT_EQ(
          place.page->Get(key, place.record),
          found == model.end() ? std::nullopt : std::optional<std::string_view>(found->second));
    }
  }

  Random random_;
  const std::uint64_t members_;
  std::uint64_t next_member_ = 0;
  int hits_ = 0;
  int prefetched_hits_ = 0;
  Database database_;
  Model model_;
  std::optional<std::pair<Snapshot, Model>> past_;
  std::deque<std::pair<PageRef, Records>> held_;
};

TEST(ResidentPagesTest, APageHasTheRecordsOfItsReadersStateAndNeverChangesWhileItIsRead) {
  constexpr int kSteps = 2000;
  int prefetched_hits = 0;
  for (CampaignSeeds seeds(12); const auto seed = seeds.Next();) {
    SCOPED_TRACE("replay with BEACHDB_SEED=" + std::to_string(*seed));
    RandomRun run(*seed);
    for (int step = 0; step < kSteps; ++step) ASSERT_NO_FATAL_FAILURE(run.Step());
    EXPECT_GT(run.hits(), kSteps / 5);
    prefetched_hits += run.prefetched_hits();
  }
  EXPECT_GT(prefetched_hits, 0);
}

TEST(ResidentPagesTest, OnlyTheSecondCommandThatUsesABodyLoadsItsPages) {
  Database database;
  database.Fill(1, 1000, "value");
  int loads_left = 16;
  for (std::uint64_t member = 0; member < 1000; member += 100)
    EXPECT_EQ(database.pages().Find(PagePosition(KeyOf(1, member)), nullptr, loads_left), nullptr);
  EXPECT_EQ(database.pages().memory_usage(), 0u);
  const PageRef page = database.Find(KeyOf(1, 500));
  ASSERT_NE(page, nullptr);
  EXPECT_EQ(page->size(), Page::kNewRecordsMax);
  EXPECT_EQ(database.db.GetStats().block_cache_bytes, database.pages().memory_usage());
}

TEST(ResidentPagesTest, AHitDoesNotReadTheEngineEvenAfterWrites) {
  Database database;
  database.Fill(1, 10, "old");
  for (int use = 0; use < 2; ++use) database.Find(KeyOf(1, 0));
  database.Fill(1, 200, "newer");
  int loads_left = 0;
  const PageRef page = database.pages().Find(PagePosition(KeyOf(1, 199)), nullptr, loads_left);
  ASSERT_NE(page, nullptr);
  EXPECT_EQ(page->Get(KeyOf(1, 199)), "newer");
}

TEST(ResidentPagesTest, APageThatIsOnlyWrittenIsDropped) {
  Database database;
  database.Fill(1, 10, "value");
  for (int use = 0; use < 2; ++use) database.Find(KeyOf(1, 0));
  ASSERT_GT(database.pages().memory_usage(), 0u);
  for (int round = 0; round < 30; ++round) database.Fill(1, 10, "value");
  EXPECT_EQ(database.pages().memory_usage(), 0u);
}

TEST(ResidentPagesTest, APageEndsAtALongRunOfDeletedKeys) {
  Database database(64u << 20, /*write_buffer=*/8u << 20);
  database.Fill(1, 2000, "value");
  WriteBatch batch;
  for (std::uint64_t i = 1; i < 1999; ++i) ASSERT_TRUE(i == 1000 || batch.Delete(KeyOf(1, i)).ok());
  ASSERT_TRUE(database.db.Write(batch).ok());
  database.Find(KeyOf(1, 1000));
  const PageRef page = database.Find(KeyOf(1, 1000));
  ASSERT_NE(page, nullptr);
  EXPECT_EQ(page->from(), KeyOf(1, 1000));
  EXPECT_EQ(page->to(), KeyOf(1, 1000) + '\0');
}

TEST(ResidentPagesTest, NoPageCoversARecordWithATtlOrAMark) {
  Database database;
  database.Fill(1, 10, "value");
  for (int use = 0; use < 2; ++use) database.Find(KeyOf(1, 5));
  WriteBatch batch;
  ASSERT_TRUE(batch.PutExpiringMs(KeyOf(1, 3), "value", UINT64_MAX / 2).ok());
  ASSERT_TRUE(batch.PutMarked(KeyOf(1, 7), "value", 0).ok());
  ASSERT_TRUE(database.db.Write(batch).ok());
  const PageRef page = database.Find(KeyOf(1, 5));
  ASSERT_NE(page, nullptr);
  EXPECT_GT(page->from(), KeyOf(1, 3));
  EXPECT_LE(page->to(), KeyOf(1, 7));
}

TEST(ResidentPagesTest, ABulkLoadReplacesThePages) {
  Database database;
  database.Fill(1, 10, "old");
  for (int use = 0; use < 2; ++use) database.Find(KeyOf(1, 5));
  {
    BulkLoad load = database.db.NewBulkLoad().value();
    ASSERT_TRUE(load.Add(KeyOf(1, 5), "new").ok() && load.Commit().ok());
  }
  ASSERT_EQ(database.db.Get(KeyOf(1, 5)).value(), "new");
  const PageRef page = database.Find(KeyOf(1, 5));
  ASSERT_NE(page, nullptr);
  EXPECT_EQ(page->Get(KeyOf(1, 5)), "new");
}

TEST(ResidentPagesTest, ThePagesStayWithinTheirShareOfTheBudgetAndNewHotBodiesGetIn) {
  constexpr std::size_t kMemory = 8u << 20, kMembers = 500, kBodies = 330;  // ten times the share
  Database database(kMemory);
  for (std::uint64_t body = 0; body < kBodies; ++body)
    database.Fill(body, kMembers, std::string(100, 'v'));
  Random random(1);
  std::size_t most = 0;
  for (int read = 0; read < 30'000; ++read) {
    database.Find(KeyOf(random.Uniform(kBodies), random.Uniform(kMembers)));
    most = std::max(most, database.pages().memory_usage());
  }
  EXPECT_LE(most, kMemory / 4);
  EXPECT_GT(most, kMemory / 8);

  database.Fill(kBodies, 10, "value");
  int misses = 0;
  while (misses < 1000 && database.Find(KeyOf(kBodies, 0)) == nullptr) ++misses;
  EXPECT_LT(misses, 200);

  ASSERT_TRUE(database.db.SetMemoryBudget(kMemory / 2).ok());
  EXPECT_LE(database.pages().memory_usage(), kMemory / 8);
  ASSERT_TRUE(database.db.DeleteRange(BodyPrefix(0), BodyPrefix(kBodies + 1)).ok());
  EXPECT_EQ(database.pages().memory_usage(), 0u);
}

TEST(ResidentPagesTest, ReadersOnOtherThreadsSeeWholeBatches) {
  constexpr std::uint64_t kMembers = 300;
  Database database;
  database.Fill(1, kMembers, "0");
  std::atomic<int> hits = 0;
  const auto read = [&](std::uint64_t seed) {
    for (Random random(seed); hits < 5000;) {
      const Snapshot snapshot = database.db.GetSnapshot();
      const std::string key = KeyOf(1, random.Uniform(kMembers));
      const PageRef page = database.Find(PagePosition(key), &snapshot);
      if (page == nullptr) continue;
      ++hits;
      const std::string round = *database.db.Get(key, {.snapshot = &snapshot}).value();
      for (const auto& [member, value] : RecordsOf(*page)) EXPECT_EQ(value, round);
    }
  };
  const std::jthread first(read, 1), second(read, 2);
  for (int round = 1; hits < 5000; ++round) {
    database.Fill(1, kMembers, std::to_string(round));
    // Each round lets the readers have a few hits, so that the test ends on any scheduler.
    for (const int before = hits; hits < std::min(before + 10, 5000);) std::this_thread::yield();
  }
}

}  // namespace
}  // namespace beachdb::resident_pages_test
