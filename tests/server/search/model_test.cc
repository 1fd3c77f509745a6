// Checks that searches agree with brute force after random histories, and that those histories
// reach every kind of clause, write and fault.
#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <string>

#include <fmt/format.h>

#include "tests/server/search/history.h"
#include "tests/support/campaign_seeds.h"
#include "tests/support/sample_size.h"

namespace beachdb::search_model::model_test {
namespace {

using cluster_test::SimCluster;

// Runs at least `count` histories, unless BEACHDB_SEED selects one. They must reach `situations`.
// Any change of the server's timing changes what a seed reaches, so a few more seeds may follow.
void RunHistories(Topology topology, std::uint64_t count, const Words& situations,
                  void (History::*play)() = &History::Play) {
  constexpr std::uint64_t kFurtherHistoriesMax = 6;
  Counts counts;
  const auto is_reached = [&](const std::string& situation) { return counts[situation] > 0; };
  CampaignSeeds seeds(count + kFurtherHistoriesMax);
  while (const auto seed = seeds.Next()) {
    SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", *seed));
    (History(*seed, topology, counts).*play)();
    if (testing::Test::HasFailure()) return;
    if (!CampaignSeeds::IsCampaign() && seeds.given() >= count &&
        std::ranges::all_of(situations, is_reached))
      break;
  }
  std::string totals;
  for (const auto& [name, total] : counts) {
    if (!name.starts_with("form ")) totals += fmt::format(" {}={}", name, total);
  }
  std::printf("PROOF search_model histories=%s%s\n", std::to_string(seeds.given()).c_str(),
              totals.c_str());
  if (seeds.given() < count) return;
  for (const std::string& situation : situations)
    EXPECT_TRUE(is_reached(situation)) << "no history has reached: " << situation;
}

TEST(SearchModelTest, AServerAgreesWithBruteForce) {
  Words situations = PartsOf(
      "and or not optional tag empty_tag long_tag prefix suffix infix range radius word phrase "
      "empty_text ismissing vector_range keys contents order neighbours groups rows dialect_1 "
      "dialect_2 hashes json unsuitable_documents masked_expiries faults_in_backfills cold_reads "
      "evictions alterations drops dropped_documents flushes removals_on_full_disks "
      "drops_on_full_disks queries_in_scripts wildcard quoted_tag upper_case literal_parameter "
      "one_number comparison weight several_fields infields inkeys filter geofilter "
      "slop_attributes slop_options many_tags fuzzy marks tag_values comparisons_in_rebuilds "
      "split_cells");
  for (const std::string& form : WriteForms()) situations.push_back("form " + form);
  RunHistories(Topology::kServer, SampleSize(24, 8), situations);
}

TEST(SearchModelTest, NoQuerySeesAnExpiredFieldBeforeItsCleanup) {
  RunHistories(Topology::kServer, 6,
               PartsOf("masked_expiries not tag prefix range radius word ismissing vector_range "
                       "contents order neighbours groups rows tag_values"),
               &History::PlayExpiries);
}

TEST(SearchModelTest, ScoresAgreeWithBruteForceInEveryOrder) {
  RunHistories(Topology::kServer, SampleSize(12, 6),
               PartsOf("scores sorted_scores nearest_scores sorted_nearest_scores added_scores and "
                       "or not optional weight word phrase prefix fuzzy slop_attributes inkeys "
                       "BM25STD BM25 BM25STD.NORM BM25STD.TANH TFIDF TFIDF.DOCNORM DISMAX DOCSCORE "
                       "hybrid_rrf hybrid_linear"),
               &History::PlayScores);
}

TEST(SearchModelTest, AClusterAgreesWithBruteForceAcrossFailovers) {
  RunHistories(
      Topology::kCluster, SampleSize(8, 2),
      PartsOf("reads_on_followers masked_expiries faults_in_backfills failovers upgrades"));
}

TEST(SearchModelTest, ShardsAgreeWithBruteForceAcrossSplits) {
  RunHistories(Topology::kShards, SampleSize(4, 1),
               PartsOf("masked_expiries faults_in_backfills splits purged_replicas"));
}

CLUSTER_TEST(SearchModelTest, TheHistoriesUseEveryWriteToHashesAndJson) {
  Form(1);
  const std::string writes = Ask(0, "COMMAND LIST FILTERBY ACLCAT write");
  std::string forms;
  for (const std::string& form : WriteForms()) forms += ";" + Folded(form);
  for (const char* filter : {"ACLCAT hash", "PATTERN json.*"}) {
    const Words names = PartsOf(Ask(0, fmt::format("COMMAND LIST FILTERBY {}", filter)), '"');
    EXPECT_GT(names.size(), 20u);
    for (const std::string& name : names) {
      if (name == " " || writes.find('"' + name + '"') == std::string::npos) continue;
      EXPECT_NE(forms.find(";" + name + " "), std::string::npos) << "add a form for " << name;
    }
  }
}

CLUSTER_TEST(SearchModelTest, AHashEntersTheIndexAfterItsUnsuitableFieldHasExpired) {
  Form(1);
  EXPECT_EQ(Ask(0, "FT.CREATE i SCHEMA n NUMERIC\nHSET h t 1\nHSETEX h PX 100 FIELDS 1 n junk"),
            "OK, 1, 1");
  EXPECT_EQ(Ask(0, "FT.SEARCH i * NOCONTENT"), "[0]");
  WaitUntil("the hash is indexed",
            [this] { return Ask(0, "FT.SEARCH i * NOCONTENT") == R"([1 "h"])"; });
}

}  // namespace
}  // namespace beachdb::search_model::model_test
