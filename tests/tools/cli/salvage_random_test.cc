// Tests `beach salvage` with randomly corrupted databases.
#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "base/random.h"
#include "beachdb/db.h"
#include "format/file_names.h"
#include "tests/support/test_world.h"
#include "tests/tools/cli/program.h"
#include "tests/tools/cli/salvage_fixture.h"

namespace beachdb::salvage_random_test {
namespace {

using Json = nlohmann::json;
using Contents = std::map<std::string, std::string>;

class SalvageRandomTest : public SalvageTest {};

// Builds a database with several levels, deletions and an unflushed WAL, and returns its contents.
Contents Live(const std::string& directory) {
  Contents contents;
  {
    Options options;
    options.memory_budget = 4u << 20;
    options.write_buffer = 64u << 10;
    options.table_size = 64u << 10;
    options.block_size = 512;
    auto db = Db::Open(directory, options);
    EXPECT_TRUE(db.ok());
    Random random(3);
    for (int i = 0; i < 4000; ++i) {
      const std::string key = Numbered(static_cast<int>(random.Uniform(1500)));
      if (random.OneIn(5)) {
        EXPECT_TRUE(db->Delete(key, {.durability = Durability::kBuffered}).ok());
        contents.erase(key);
      } else {
        const std::string value = std::to_string(i) + std::string(random.Uniform(200), 'v');
        EXPECT_TRUE(db->Put(key, value, {.durability = Durability::kBuffered}).ok());
        contents[key] = value;
      }
    }
    EXPECT_TRUE(db->Close().ok());
  }
  std::string lines;
  for (int i = 0; i < 1000; ++i) {
    lines += Numbered(i * 2) + "\tlogged\n";
    contents[Numbered(i * 2)] = "logged";
  }
  LoadAndKill(directory, lines);
  return contents;
}

// Outside the reported losses, the salvaged data must equal the original data.
TEST_F(SalvageRandomTest, WhatNoLossNamesIsWhole) {
  const std::uint64_t seed = SeedFromEnvironment(1);
  SCOPED_TRACE("replay: BEACHDB_SEED=" + std::to_string(seed));
  Random random(seed);
  const Contents contents = Live(src_);
  const auto whole = FilesOf(src_);
  int told = 0;
  for (int round = 0; round < 40; ++round) {
    for (const auto& [name, file] : whole) Overwrite(name, file.first);
    auto at = whole.begin();
    do {
      at = whole.begin();
      std::advance(at, random.Uniform(whole.size()));
    } while (at->second.first.empty() || at->first == "EVENTS.log" || at->first.ends_with(".wal"));
    const std::size_t place = random.Uniform(at->second.first.size());
    SCOPED_TRACE(fmt::format("round {}: {} at {}", round, at->first, place));
    if (random.OneIn(4)) {
      Cut(at->first, place);
    } else {
      Flip(at->first, place);
    }
    const Outcome outcome = SalvageOnce();
    const Json& losses = outcome.report["losses"];
    told += losses.empty() ? 0 : 1;
    const auto is_told = [&](const std::string& key) {
      for (const Json& loss : losses) {
        if (loss.contains("from") && loss["from"] <= key && key <= loss["to"]) return true;
      }
      return false;
    };
    for (int i = 0; i < 2000; ++i) {
      const std::string key = Numbered(i);
      if (is_told(key)) continue;
      const auto want = contents.find(key);
      const auto found = outcome.contents.find(key);
      ASSERT_EQ(found == outcome.contents.end(), want == contents.end()) << key << losses;
      if (want != contents.end()) {
        ASSERT_EQ(found->second, want->second) << key << losses;
      }
    }
  }
  EXPECT_GT(told, 5);
}

// The contents of a database, and every value that each key has ever had.
struct History {
  Contents contents;
  std::map<std::string, std::set<std::string>> written;
};

// Builds a database in which most values are large, and whose value tables hold many dead values.
History WithLargeValues(const std::string& directory, Random& random) {
  History history;
  auto db = Db::Open(directory, {.block_size = 512, .table_size = 64u << 10});
  EXPECT_TRUE(db.ok());
  for (int i = 1; i <= 150; ++i) {
    const std::string key = Numbered(static_cast<int>(random.Uniform(60)));
    if (random.OneIn(5)) {
      EXPECT_TRUE(db->Delete(key, {.durability = Durability::kBuffered}).ok());
      history.contents.erase(key);
    } else {
      std::string value = std::to_string(i) + "-";
      for (int n = random.OneIn(4) ? 1 : 130; n > 0; --n) value += std::to_string(random.Next());
      EXPECT_TRUE(db->Put(key, value, {.durability = Durability::kBuffered}).ok());
      history.written[key].insert(history.contents[key] = value);
    }
    EXPECT_TRUE(i % 30 != 0 || db->Flush().ok());
    // The second compaction drops tombstones, but collects only the value tables with its keys.
    EXPECT_TRUE(i != 60 || db->CompactRange().ok());
    EXPECT_TRUE(i != 120 || db->CompactRange(Numbered(0), Numbered(1)).ok());
  }
  EXPECT_GE(db->GetValueStats().tables.size(), 2u);
  EXPECT_GT(db->GetValueStats().collections, 0u);
  EXPECT_TRUE(db->Close().ok());
  return history;
}

enum class Damage { kFlip, kZeros, kCut, kEmpty, kRemove };

// Applies every kind of damage to value tables and to other tables, with and without the MANIFEST.
TEST_F(SalvageRandomTest, LargeValuesAreWholeOrReportedAsLost) {
  const std::uint64_t seed = SeedFromEnvironment(1);
  SCOPED_TRACE("replay: BEACHDB_SEED=" + std::to_string(seed));
  Random random(seed);
  const History history = WithLargeValues(src_, random);
  const auto whole = FilesOf(src_);
  std::vector<std::string> tables[2];  // indexed by whether the table is a value table
  {
    const auto db = Db::OpenReadOnly(src_);
    ASSERT_TRUE(db.ok());
    for (const auto& table : db->GetStats().tables) tables[0].push_back(TableName(table.number));
    for (const auto& table : db->GetValueStats().tables)
      tables[1].push_back(TableName(table.number));
  }
  int lost_values = 0;
  for (int round = 0; round < 20; ++round) {
    const auto damage = static_cast<Damage>(round % 5);
    const bool in_values = round / 5 % 2 == 1;
    const bool has_manifest = round < 10;
    // Nothing shows that a table is missing if the MANIFEST is missing too.
    if (damage == Damage::kRemove && !in_values && !has_manifest) continue;
    for (const auto& [name, file] : whole) {
      Overwrite(name, file.first);
      if (!has_manifest && name.starts_with("MANIFEST")) std::filesystem::remove(Src(name));
    }
    const std::string& name = tables[in_values][random.Uniform(tables[in_values].size())];
    std::string bytes = whole.at(name).first;
    const std::size_t place = random.Uniform(bytes.size());
    SCOPED_TRACE(fmt::format("round {}: {} at {}", round, name, place));
    const std::size_t zeros = std::min<std::size_t>(4096, bytes.size() - place);
    if (damage == Damage::kFlip) Flip(name, place);
    if (damage == Damage::kZeros) Overwrite(name, bytes.replace(place, zeros, zeros, '\0'));
    if (damage == Damage::kCut) Cut(name, place);
    if (damage == Damage::kEmpty) Cut(name, 0);
    if (damage == Damage::kRemove) std::filesystem::remove(Src(name));

    const Outcome outcome = SalvageOnce();
    const Json& losses = outcome.report["losses"];
    for (const auto& [key, values] : history.written) {
      SCOPED_TRACE(key);
      bool value_is_lost = false;
      bool is_in_lost_part = false;
      for (const Json& loss : losses) {
        if (!loss["file"].get<std::string>().ends_with(".sst")) continue;
        if (key < loss.value("from", key) || loss.value("to", key) < key) continue;
        const bool of_value = loss["reason"].get<std::string>().starts_with("the key is left out");
        (of_value ? value_is_lost : is_in_lost_part) = true;
      }
      lost_values += value_is_lost ? 1 : 0;
      ASSERT_FALSE(in_values && has_manifest && is_in_lost_part) << losses;
      const auto found = outcome.contents.find(key);
      const auto want = history.contents.find(key);
      if (found != outcome.contents.end()) {
        ASSERT_FALSE(value_is_lost) << losses;
        ASSERT_TRUE(values.contains(found->second)) << losses;
        ASSERT_TRUE(is_in_lost_part || (want != history.contents.end() && *want == *found))
            << losses;
      } else {
        ASSERT_TRUE(is_in_lost_part || value_is_lost == (want != history.contents.end())) << losses;
      }
    }
  }
  EXPECT_GT(lost_values, 0);
}

// After any bit flip or truncation, every salvaged record must have been written at some time. A
// salvage that reports no loss must be complete.
TEST_F(SalvageRandomTest, AnyDamageGivesOnlyWhatWasWrittenAndNeverLiesAboutLosses) {
  const std::uint64_t seed = SeedFromEnvironment(1);
  SCOPED_TRACE("replay: BEACHDB_SEED=" + std::to_string(seed));
  Random random(seed);
  MakeSmall();
  const auto whole = FilesOf(src_);
  const std::map<std::string, std::vector<std::string>> written = {
      {"conch", {"old", "new"}}, {"kelp", {"green"}}, {"limpet", {"older", "newer"}},
      {"whelk", {"grey"}},       {"squid", {"ink"}},  {"crab", {"claw"}}};
  for (int round = 0; round < 60; ++round) {
    SCOPED_TRACE(round);
    for (const auto& [name, file] : whole) Overwrite(name, file.first);
    auto at = whole.begin();
    std::advance(at, random.Uniform(whole.size()));
    if (at->second.first.empty()) continue;
    const std::size_t place = random.Uniform(at->second.first.size());
    if (random.OneIn(4)) {
      Cut(at->first, place);
    } else {
      Flip(at->first, place);
    }
    const Outcome outcome = SalvageOnce();
    for (const auto& [key, value] : outcome.contents) {
      ASSERT_TRUE(written.contains(key)) << key;
      EXPECT_THAT(written.at(key), testing::Contains(value)) << key;
    }
    // Corruption at the end of the WAL looks like a write torn by a crash, so it is not a loss.
    if (outcome.exit_code == 0 && at->first != "000008.wal") {
      EXPECT_EQ(outcome.contents, kSmall) << at->first << " at " << place << outcome.report;
    }
  }
}

}  // namespace
}  // namespace beachdb::salvage_random_test
