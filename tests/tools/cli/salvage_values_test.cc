// Tests `beach salvage` with databases that have value tables.
#include <cstdint>
#include <filesystem>
#include <set>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "kv/expiry.h"
#include "tests/tools/cli/salvage_fixture.h"

namespace beachdb::salvage_values_test {
namespace {

using Json = nlohmann::json;
using testing::HasSubstr;
using testing::Not;

constexpr std::uint64_t kExpiry = 4'000'000'000;
constexpr char kValues[] = "000004.sst";
constexpr char kKeys[] = "000006.sst";

// The values are larger than those that a cursor keeps in memory.
std::string Large(char letter) { return std::string(20'000, letter); }

class SalvageValuesTest : public SalvageTest {
 protected:
  // Builds a value table, the table that refers to it, and a newer table. A compaction has dropped
  // the tombstones of "barnacle", "eel" and "zebra", so only their dead values remain.
  void MakeValues() {
    const HandEntry conch{"conch", 12, Large('c')};
    const HandEntry kelp{"kelp", 13, Large('k')};
    const HandEntry tide{"tide", 14, WithExpiry(kExpiry, Large('t')), Kind::kPutExpiring};
    const HandEntry wave{"wave", 15, WithExpiry(kExpiry * 1000 + 7, Large('w')),
                         Kind::kPutExpiringMs};
    HandmadeDatabase db(src_);
    db.AddTable(0, 7, {{"kelp", 20, "", Kind::kDelete}});
    db.AddTable(1, 6,
                {ReferenceTo(conch, 4),
                 {"crab", 16, "claw"},
                 ReferenceTo(kelp, 4),
                 ReferenceTo(tide, 4),
                 ReferenceTo(wave, 4)});
    db.AddValueTable(4, {{"barnacle", 13, Large('b')},
                         conch,
                         {"conch", 2, Large('o')},
                         {"eel", 3, Large('e')},
                         kelp,
                         tide,
                         wave,
                         {"zebra", 14, Large('z')}});
    db.Finish();
  }
  void FlipValue(char letter) {
    Flip(kValues, ReadWholeFile(Src(kValues)).find(Large(letter)) + 9);
  }
  void RemoveManifest() {
    std::filesystem::remove(Src(ReadWholeFile(Src("CURRENT")).substr(0, 15)));
  }

  Contents whole_ = {
      {"conch", Large('c')}, {"crab", "claw"}, {"tide", Large('t')}, {"wave", Large('w')}};
};

TEST_F(SalvageValuesTest, ReferencesAreFollowedAndKeepTheirExpiryTimes) {
  MakeValues();
  const Outcome outcome = Salvage();
  EXPECT_EQ(outcome.exit_code, 0);
  EXPECT_TRUE(outcome.contents == whole_);
  EXPECT_EQ(outcome.report["may_reappear"], Json::array());
  auto db = Db::Open(folder_.Path("dst1"));
  ASSERT_TRUE(db.ok());
  std::vector<std::uint64_t> expiries;
  Iterator it = db->NewIterator();
  for (it.SeekToFirst(); it.Valid(); it.Next()) expiries.push_back(it.expires_at_ms());
  EXPECT_THAT(expiries, testing::ElementsAre(0, 0, kExpiry * 1000, kExpiry * 1000 + 7));
}

TEST_F(SalvageValuesTest, DeadValuesStayDeadWithoutAManifestAndWithoutProperties) {
  MakeValues();
  RemoveManifest();
  EXPECT_TRUE(SalvageOnce().contents == whole_);
  Cut(kValues, ReadWholeFile(Src(kValues)).size() - 1);
  EXPECT_TRUE(SalvageOnce().contents == whole_);
}

TEST_F(SalvageValuesTest, ADamagedDeadValueIsNoLoss) {
  MakeValues();
  FlipValue('e');
  const Outcome outcome = SalvageOnce();
  EXPECT_EQ(outcome.exit_code, 0);
  EXPECT_TRUE(outcome.contents == whole_);
  EXPECT_THAT(outcome.report["notes"].dump(), HasSubstr("of the value table 000004.sst"));
}

TEST_F(SalvageValuesTest, ALostValueIsReportedWithItsKeyAndNoOlderValueReplacesIt) {
  MakeValues();
  FlipValue('c');
  const Outcome outcome = SalvageOnce();
  whole_.erase("conch");
  EXPECT_TRUE(outcome.contents == whole_);
  ASSERT_EQ(outcome.report["losses"].size(), 1u);
  const Json& loss = outcome.report["losses"][0];
  EXPECT_EQ(loss["file"], kValues);
  EXPECT_EQ(loss["from"], "conch");
  EXPECT_EQ(loss["to"], "conch");
  EXPECT_GT(loss["end"].get<int>() - loss["begin"].get<int>(), 20'000);
  EXPECT_EQ(outcome.report["may_reappear"], Json::array());
  EXPECT_THAT(RunProgram("beach", {"salvage", src_, folder_.Path("text")}).out,
              HasSubstr("1 entry, key conch: the key is left out"));
}

TEST_F(SalvageValuesTest, AMissingValueTableCostsOnlyItsLiveKeys) {
  MakeValues();
  std::filesystem::remove(Src(kValues));
  const Outcome outcome = SalvageOnce();
  EXPECT_TRUE(outcome.contents == (Contents{{"crab", "claw"}}));
  std::set<std::string> keys;
  for (const Json& loss : outcome.report["losses"]) keys.insert(loss["from"].get<std::string>());
  EXPECT_THAT(keys, testing::ElementsAre("conch", "tide", "wave"));
}

// "barnacle" and "zebra" are outside the keys of the lost table, "eel" is outside its seqnos, and a
// readable tombstone hides "kelp".
TEST_F(SalvageValuesTest, ValuesWithinTheKeysAndSeqnosOfALostTableAreOffered) {
  MakeValues();
  whole_.erase("crab");
  const auto expect_offered = [&](const char* damage) {
    SCOPED_TRACE(damage);
    const Outcome outcome = SalvageOnce();
    EXPECT_TRUE(outcome.contents == whole_);
    EXPECT_THAT(outcome.report["may_reappear"].dump(), HasSubstr("copied for 3 of the keys"));
  };
  const std::string keys = ReadWholeFile(Src(kKeys));
  std::filesystem::remove(Src(kKeys));
  expect_offered("the table is missing");
  Overwrite(kKeys, keys);
  Flip(kKeys, 100);
  expect_offered("its block is corrupt");
  RemoveManifest();
  expect_offered("the MANIFEST is missing too");
}

TEST_F(SalvageValuesTest, ALostTableWithoutReferencesOffersNoValue) {
  HandmadeDatabase db(src_);
  const HandEntry kept{"zebra", 9, Large('z')};
  db.AddTable(1, 5, {{"a", 1, "small"}, {"x", 8, "small"}});
  db.AddTable(1, 6, {ReferenceTo(kept, 4)});
  db.AddValueTable(4, {{"eel", 3, Large('e')}, kept});
  db.Finish();
  Cut("000005.sst", 100);
  EXPECT_TRUE(SalvageOnce().contents == (Contents{{"zebra", Large('z')}}));
  RemoveManifest();
  const Outcome outcome = SalvageOnce();
  EXPECT_TRUE(outcome.contents == (Contents{{"zebra", Large('z')}}));
  EXPECT_THAT(outcome.report["may_reappear"].dump(), Not(HasSubstr("large values")));
}

TEST_F(SalvageValuesTest, AnObsoleteTableCanSupplyALostValue) {
  const HandEntry tide{"tide", 3, WithExpiry(kExpiry, Large('t')), Kind::kPutExpiring};
  HandmadeDatabase db(src_);
  db.AddTable(0, 3, {tide});
  db.AddTable(1, 6, {ReferenceTo(tide, 4)});
  db.AddValueTable(4, {tide});
  db.Finish();
  RemoveManifest();
  std::filesystem::remove(Src(kValues));
  EXPECT_TRUE(SalvageOnce().contents == (Contents{{"tide", Large('t')}}));
}

TEST_F(SalvageValuesTest, TooManyLostValuesAreReportedAsARange) {
  constexpr std::size_t kPuts = 40;
  std::vector<HandEntry> puts, references;
  for (std::size_t i = 0; i < kPuts; ++i) {
    puts.push_back({Numbered(static_cast<int>(i)) + std::string(60'000, 'k'), i + 1, "value"});
    references.push_back(ReferenceTo(puts.back(), 4));
  }
  HandmadeDatabase db(src_);
  db.AddTable(1, 6, references);
  db.AddValueTable(4, puts);
  db.Finish();
  std::filesystem::remove(Src(kValues));
  const std::string out = RunProgram("beach", {"salvage", src_, folder_.Path("dst")}).out;
  EXPECT_TRUE(out.find("bytes 0 to 0, 5 entries, keys from key0035") != std::string::npos);
  EXPECT_TRUE(out.find("with 36 losses: 0 keys") != std::string::npos);
}

}  // namespace
}  // namespace beachdb::salvage_values_test
