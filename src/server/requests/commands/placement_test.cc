// Tests the placement of the commands of the command table in a sharded cluster.
#include "service/sharded/placement.h"

#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "beachdb/write_batch.h"
#include "commands/table.h"

namespace beachdb::service::placement_test {
namespace {

using enum Placement::Kind;

// Databases 0 and 1 are hashed, and the others are whole.
Placement Place(Arguments args, int database) {
  cluster::Layout layout;
  layout.kinds[0] = layout.kinds[1] = cluster::Layout::kHashed;
  const CommandSpec& spec = *BuiltinCommands().Find(args[0]);
  const Placement placement = PlacementOf(layout, spec, args, database, KeyForm::kAsSent);
  EXPECT_TRUE(MayBeRefused(spec) || !placement.is_refused()) << "the dry run misses " << spec.name;
  return placement;
}

Placement Place(const std::string& line, int database) {
  std::vector<std::string> words;
  std::istringstream in(line);
  for (std::string word; in >> word;) words.push_back(word);
  return Place(std::vector<std::string_view>(words.begin(), words.end()), database);
}

TEST(PlacementTest, EveryCommandHasAPlacement) {
  for (const CommandSpec& spec : BuiltinCommands().all())
    EXPECT_TRUE(HasPlacement(spec)) << "add " << spec.name << " to service/sharded/placement.cc";
}

TEST(PlacementTest, CommandsThatRunOnAnyNodeDoNotWrite) {
  for (const CommandSpec& spec : BuiltinCommands().all()) {
    const std::vector<std::string_view> args(8, spec.name);
    const bool is_local = Place(args, 0).kind == kNode;
    // A save follows the earlier writes only on a standalone server, and changes no key.
    const bool writes = spec.route == Route::kWrite && !spec.is(Special::kStartsSave);
    EXPECT_FALSE(is_local && writes) << spec.name;
  }
}

TEST(PlacementTest, OnlyAHashedDatabaseRestrictsCommands) {
  const struct {
    const char* command;
    Placement::Kind hashed;
    Placement::Kind whole;
  } kCases[] = {
      {"PING", kNode, kNode},
      {"CONFIG GET port", kNode, kNode},
      {"CONFIG SET notify-keyspace-events KEA", kShards, kShards},
      {"GET a", kSlot, kSlot},
      {"MGET {t}a {t}b", kSlot, kSlot},
      {"MGET a b", kKeys, kSlot},
      {"MSET a 1 b 2", kKeys, kSlot},
      {"JSON.MGET {t}a {t}b $", kSlot, kSlot},
      {"JSON.MGET a b $", kKeys, kSlot},
      {"JSON.MSET a $ 1 b $ 2", kCrossSlot, kSlot},
      {"MSETNX a 1 b 2", kCrossSlot, kSlot},
      {"RENAME a b", kCrossSlot, kSlot},
      {"ZUNIONSTORE a 1 b", kCrossSlot, kSlot},
      {"SORT a LIMIT 0 1 STORE b", kCrossSlot, kSlot},
      {"SORT a STORE b STORE {a}b", kSlot, kSlot},
      {"SORT a BY store ALPHA GET store DESC", kSlot, kSlot},
      {"GEORADIUS a 10 50 5 km STORE b", kCrossSlot, kSlot},
      {"GEORADIUSBYMEMBER a m 5 km ASC STOREDIST b", kCrossSlot, kSlot},
      {"GEORADIUSBYMEMBER a store 5 km", kSlot, kSlot},
      {"EVAL x 2 a b", kCrossSlot, kSlot},
      {"EVAL x 0 a b", kSlot, kSlot},
      {"MOVE a 1", kSlot, kCrossSlot},
      {"COPY a a DB 1", kSlot, kCrossSlot},
      {"COPY a b DB 2", kCrossSlot, kSlot},
      {"SCAN 0", kShards, kShards},
      {"BEACH.EXPLAIN RANGE a b", kCrossSlot, kSlot},
      {"BEACH.DOWNLOAD", kUnsupported, kUnsupported},
  };
  for (const auto& each : kCases) {
    EXPECT_EQ(Place(each.command, 0).kind, each.hashed) << each.command;
    EXPECT_EQ(Place(each.command, 2).kind, each.whole) << each.command;
  }
}

TEST(PlacementTest, OnlyTheChannelOfSpublishIsAKey) {
  EXPECT_EQ(Place("SPUBLISH news x", 0).slots.first, cluster::HashSlot("news"));
  EXPECT_EQ(Place("PUBLISH news x", 1).slots.first, cluster::HomeSlot(1));
  EXPECT_EQ(Enclose(Place("GET a", 0), Place("PUBLISH news x", 0)).kind, kSlot);
  EXPECT_EQ(Enclose(Place("GET a", 0), Place("SPUBLISH news x", 0)).kind, kCrossSlot);
}

TEST(PlacementTest, ABatchIsAtomicUnlessItIsOneRangeDelete) {
  const auto kind_of = [](const WriteBatch& batch) {
    return Place(std::vector<std::string_view>{"BEACH.WRITE", batch.bytes()}, 0).kind;
  };
  WriteBatch keys;
  ASSERT_TRUE(keys.Put("{t}a", "1").ok() && keys.Delete("{t}b").ok());
  EXPECT_EQ(kind_of(keys), kSlot);
  ASSERT_TRUE(keys.Put("c", "1").ok());
  EXPECT_EQ(kind_of(keys), kCrossSlot);
  WriteBatch range;
  ASSERT_TRUE(range.DeleteRange("a", "b").ok());
  EXPECT_EQ(kind_of(range), kShards);
  ASSERT_TRUE(range.Put("c", "1").ok());
  EXPECT_EQ(kind_of(range), kCrossSlot);
}

}  // namespace
}  // namespace beachdb::service::placement_test
