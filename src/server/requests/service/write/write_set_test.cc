// Tests of WriteSet. The random test compares it with a plain list of changes.
#include "service/write/write_set.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "protocol/batch_steps.h"
#include "tests/support/campaign_seeds.h"
#include "types/body_keys.h"

namespace beachdb::service::write_set_test {
namespace {

using What = Change::What;
using Contents = std::map<std::string, std::string>;

// There are few keys, so that changes often overwrite each other and ranges often overlap.
constexpr std::string_view kKeys[] = {"a", "aa", "b", "c", "d", "e", "f", "g"};
constexpr std::size_t kKeyCount = std::size(kKeys);

std::string Describe(const Change* change) {
  if (change == nullptr) return "no change";
  return std::to_string(static_cast<int>(change->what)) + " " + std::string(change->key) + " " +
         std::string(change->value) + " " + std::to_string(change->expires_at_ms);
}

bool Affects(const Change& change, std::string_view key) {
  if (change.what == What::kDeleteRange) return change.key <= key && key < change.value;
  return (change.what == What::kPut || change.what == What::kDelete) && change.key == key;
}

void Apply(const Change& change, Contents& contents) {
  std::erase_if(contents, [&](const auto& entry) { return Affects(change, entry.first); });
  if (change.what == What::kPut) contents[std::string(change.key)] = Describe(&change);
}

// Runs random operations on a stack of write sets, as the sequencer has while several proposals
// are pending, and checks each result against the model.
class RandomRun {
 public:
  explicit RandomRun(std::uint64_t seed) : random_(seed) { PushLayer(); }

  void Step() {
    Layer& top = layers_.back();
    const std::uint64_t choice = random_.Uniform(100);
    if (choice < 55) {
      top.model.push_back(RandomChange());
      top.writes.Add(top.model.back());
    } else if (choice < 70) {
      top.marks.push_back(top.writes.mark());
    } else if (choice < 80 && !top.marks.empty()) {
      top.marks.resize(1 + random_.Uniform(top.marks.size()));
      top.writes.Rewind(top.marks.back());
      top.model.resize(top.marks.back().changes);
    } else if (choice < 93) {
      // Lookups are occasional, so that Rewind and WriteTo also see changes that are not indexed.
      CheckLookups();
    } else if (choice < 96) {
      CheckBatch(top);
    } else if (layers_.size() == 1 || (layers_.size() < 4 && random_.OneIn(2))) {
      PushLayer();
    } else {
      CheckBatch(layers_.front());
      layers_.pop_front();
      layers_.front().writes.below = nullptr;
    }
  }

 private:
  struct Layer {
    Layer(Watches& watches, Budget& budget) : writes(watches, budget) {}
    WriteSet writes;
    std::vector<Change> model;
    std::vector<WriteSet::Mark> marks;
  };

  void PushLayer() {
    WriteSet* const below = layers_.empty() ? nullptr : &layers_.back().writes;
    layers_.emplace_back(watches_, budget_).writes.below = below;
  }

  Change RandomChange() {
    const std::size_t first = random_.Uniform(kKeyCount);
    const std::uint64_t choice = random_.Uniform(10);
    if (choice < 2 && first + 1 < kKeyCount) {
      const std::size_t end = first + 1 + random_.Uniform(kKeyCount - first - 1);
      return {What::kDeleteRange, kKeys[first], kKeys[end]};
    }
    if (choice == 2) return {random_.OneIn(2) ? What::kPublish : What::kSync, kKeys[first]};
    if (choice < 5) return {What::kDelete, kKeys[first]};
    const std::string_view value = layers_.back().writes.Keep(std::to_string(random_.Next()));
    return {What::kPut, kKeys[first], value, random_.OneIn(2) ? 0 : 1 + random_.Uniform(5000)};
  }

  void CheckLookups() {
    for (const std::string_view key : kKeys) {
      const Change* latest = nullptr;
      for (const Layer& layer : layers_) {
        for (const Change& change : layer.model) {
          if (Affects(change, key)) latest = &change;
        }
      }
      EXPECT_EQ(Describe(layers_.back().writes.Find(key)), Describe(latest)) << "key " << key;
    }
  }

  // Checks that the batch has the same effect on a database as all changes of the layer in order.
  static void CheckBatch(const Layer& layer) {
    Contents expected;
    for (const std::string_view key : kKeys) expected[std::string(key)] = "old value";
    Contents actual = expected;
    for (const Change& change : layer.model) Apply(change, expected);

    WriteBatch batch;
    ASSERT_TRUE(layer.writes.WriteTo(batch).ok());
    const Status visited =
        protocol::VisitBatch(batch.bytes(), [&](const protocol::BatchStep& step) {
          using StepKind = protocol::BatchStep::What;
          const What what = step.what == StepKind::kPut      ? What::kPut
                            : step.what == StepKind::kDelete ? What::kDelete
                                                             : What::kDeleteRange;
          Apply({what, step.key, step.value, step.expires_at_ms}, actual);
          return OkStatus();
        });
    ASSERT_TRUE(visited.ok());
    EXPECT_EQ(actual, expected);
  }

  Random random_;
  RelaxedAtomic limit_ = 1u << 30;
  Budget budget_{limit_};
  Watches watches_;
  std::deque<Layer> layers_;  // the oldest first
};

class WriteSetTest : public testing::Test {
 protected:
  RelaxedAtomic limit = 1u << 20;
  Budget budget{limit};
  Watches watches;
  WriteSet writes{watches, budget};
};

TEST_F(WriteSetTest, BehavesLikeAListOfChanges) {
  CampaignSeeds seeds(50);
  while (const std::optional<std::uint64_t> seed = seeds.Next()) {
    SCOPED_TRACE("replay with BEACHDB_SEED=" + std::to_string(*seed));
    RandomRun run(*seed);
    for (int step = 0; step < 1000 && !HasFailure(); ++step) run.Step();
    if (HasFailure()) return;
  }
}

TEST_F(WriteSetTest, ACounterThatIsReadAndWrittenOftenEntersTheBatchAtMostTwice) {
  for (int i = 0; i < 100; ++i) {
    writes.Find("n");
    writes.Add({What::kPut, "n", writes.Keep(std::to_string(i))});
  }
  WriteBatch batch;
  ASSERT_TRUE(writes.WriteTo(batch).ok());
  EXPECT_LE(batch.count(), 2u);
}

TEST_F(WriteSetTest, RewindRunsRollbackHooksNewestFirstAndDropsTheirCommitHooks) {
  std::string calls;
  const auto add_hook = [&](char name) {
    const auto note = [&](const std::string& sign) {
      return [&calls, call = sign + name] { calls += call; };
    };
    writes.AddHook({.on_commit = note("+"), .on_rollback = note("-")});
  };
  add_hook('a');
  const WriteSet::Mark mark = writes.mark();
  add_hook('b');
  add_hook('c');
  writes.Rewind(mark);
  add_hook('d');
  writes.RunCommitHooks();
  EXPECT_EQ(calls, "-c-b+a+d");
}

TEST_F(WriteSetTest, AWriteThatIsUndoneDoesNotCountAgainstAWatch) {
  const std::shared_ptr<Watch> watch = watches.Begin(budget, std::make_shared<ConnectionMemory>());
  ASSERT_TRUE(writes.WatchKey(*watch, "b", Watches::KeyState::kPresent).ok());
  const WriteSet::Mark mark = writes.mark();
  for (const Change& change : {Change{What::kDelete, "b"}, Change{What::kDeleteRange, "a", "c"}}) {
    writes.Add(change);
    EXPECT_EQ(watch->touches, 1u);
    writes.Rewind(mark);
    EXPECT_EQ(watch->touches, 0u);
  }
  writes.Add({What::kDeleteRange, "a", "b"});
  writes.Add({What::kPublish, "b"});
  EXPECT_EQ(watch->touches, 0u);
}

TEST_F(WriteSetTest, TheStateOfABodyIsDroppedByItsWritesAndByARewind) {
  const std::string before = types::BodyKey(6), first = types::BodyKey(7), inside = first + "s1",
                    after = types::BodyKey(8), owner = types::OwnerKey(7);
  const struct {
    Change change;
    bool drops;
  } cases[] = {{{What::kPut, inside}, true},
               {{What::kDelete, inside}, true},
               {{What::kDeleteRange, first, after}, true},
               {{What::kDeleteRange, inside, after}, true},
               {{What::kDeleteRange, "a", "\xff\xff\xff"}, true},
               {{What::kDeleteRange, before, first}, false},
               {{What::kPut, after}, false},
               {{What::kPut, owner}, false},
               {{What::kPublish, inside}, false}};
  types::BodyCache& cache = writes.body_cache();
  for (const auto& [change, drops] : cases) {
    cache.Put(7, std::make_unique<types::BodyState>());
    writes.Add(change);
    EXPECT_EQ(cache.Take(7) == nullptr, drops) << Describe(&change);
  }
  cache.Put(7, std::make_unique<types::BodyState>());
  writes.Rewind({});
  EXPECT_EQ(cache.Take(7), nullptr);

  for (std::uint64_t id = 0; id <= types::BodyCache::kBodiesMax; ++id)
    cache.Put(id, std::make_unique<types::BodyState>());
  EXPECT_EQ(cache.Take(0), nullptr) << "a full cache drops the oldest state";
  EXPECT_NE(cache.Take(1), nullptr);
}

TEST_F(WriteSetTest, AKeyIsOrderedFromItsFirstChangeUntilThatIsUndone) {
  writes.Add({What::kDelete, "a"});
  const WriteSet::Mark mark = writes.mark();
  for (const What what : {What::kPut, What::kDelete}) writes.Add({what, "a"});
  writes.Add({What::kPut, "b"});
  EXPECT_EQ(writes.ChangedKeys(), (WriteSet::OrderedKeys{"a", "b"}));
  writes.Rewind(mark);
  EXPECT_EQ(writes.ChangedKeys(), (WriteSet::OrderedKeys{"a"}));
}

TEST_F(WriteSetTest, TheScanOfAPartDoesNotSortTheKeysOfClients) {
  const std::string member(types::PartKey(7, types::Part::kMembers, "name"));
  writes.Add({What::kPut, member});
  const WriteSet::Mark mark = writes.mark();
  writes.Add({What::kPut, "a"});
  EXPECT_EQ(writes.ChangedKeysOfPart(member), (WriteSet::OrderedKeys{member}));
  writes.Rewind(mark);
  writes.Add({What::kPut, "b"});
  EXPECT_EQ(writes.ChangedKeys(), (WriteSet::OrderedKeys{"b", member}));
}

TEST_F(WriteSetTest, OnlyMemoryBeyondTheFreeAllowanceIsCharged) {
  EXPECT_TRUE(writes.Reserve(8u << 20).ok());
  EXPECT_EQ(budget.used(), 0u);
  EXPECT_FALSE(writes.Reserve(2u << 20).ok());
  EXPECT_TRUE(writes.Reserve(1u << 20).ok());
  EXPECT_EQ(budget.used(), 1u << 20);
}

}  // namespace
}  // namespace beachdb::service::write_set_test
