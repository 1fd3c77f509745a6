// Flips single bits in the files of small databases. Each flip must be detected, unless the byte is
// known to be irrelevant.
//
// By default, the test flips one bit per byte, rotating through the 8 positions. It covers every
// byte of CURRENT, IDENTITY and the MANIFEST, every third byte of WAL files, and every fifth byte
// of table files.
//
//   BEACHDB_DAMAGE=full   flips all 8 bits of every byte
//   BEACHDB_SEED=n        generates different sample databases
#include <string>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "sstable/part_rules.h"
#include "tests/engine/damage/anatomy.h"
#include "tests/engine/damage/campaign.h"
#include "tests/engine/damage/tally.h"
#include "tests/support/sample_size.h"
#include "wal/log_format.h"

namespace beachdb::flip_test {
namespace {

class Flips {
 public:
  Flips(const Sample& sample, Tally& tally) : sample_(sample), anatomy_(sample), tally_(tally) {}

  void Run() {
    for (const auto& [file, plan] : anatomy_.files()) {
      if (partitioned_ && plan.role != Role::kTable) continue;
      for (std::uint64_t at = 0; at < sample_.SizeOf(file); at += Step(plan, at)) {
        const unsigned first = static_cast<unsigned>(at * 5 % 8);
        for (unsigned i = 0; i < (FullCampaign() ? 8u : 1u); ++i) Flip(file, at, (first + i) % 8);
      }
    }
  }

 private:
  // Returns the distance from offset `at` to the next byte to flip.
  std::uint64_t Step(const FilePlan& plan, std::uint64_t at) const {
    // Only sample the middle of a large value.
    for (const Piece& piece : plan.pieces) {
      if (at >= piece.offset + 512 && at + 512 < piece.end) return FullCampaign() ? 61 : 509;
    }
    // In the unused space of a WAL file, cover the beginning and only sample the rest.
    if (plan.role == Role::kLog && !plan.pieces.empty()) {
      const std::uint64_t end = plan.pieces.back().end;
      if (at >= end + 256) return FullCampaign() ? 1021 : 65'521;
      if (at >= kFileHeader && at < kLogStageStart - 1 && !FullCampaign()) return 37;
      const bool staged = plan.pieces.back().staged_end > at;
      if (at >= kLogStageStart + 64 && at < kLogDataStart - 1021 && !staged) return 1021;
      if (!FullCampaign()) return SampleSize(3, 7);
    }
    if (plan.role == Role::kLeftover && !FullCampaign()) return 101;
    // Only sample a WAL file that has no records or is unreferenced.
    if (plan.role != Role::kTable && plan.pieces.empty() && at >= kLogStageStart) return 1021;
    if (FullCampaign()) return 1;
    if (plan.role != Role::kTable) return SampleSize(1, 3);
    return partitioned_ ? 17 : SampleSize(5, 11);
  }

  void Flip(const std::string& file, std::uint64_t at, unsigned bit) {
    tally_.Try(sample_,
               {.what = fmt::format("{}: flip bit {} at offset {}", file, bit, at),
                .files = {file},
                .image = WithFlip(sample_.image, file, at, bit),
                .older = anatomy_.OlderFor({{file, at, at + 1}}),
                .compact = cases_++ % 5 == 0,
                .partitioned = partitioned_},
               anatomy_.WhyHarmless(file, at));
  }

  static constexpr std::uint64_t kFileHeader = 64;

  const Sample& sample_;
  const Anatomy anatomy_;
  Tally& tally_;
  const bool partitioned_ = PartRules::Current().always;  // if true, only tables are flipped
  std::uint64_t cases_ = 0;
};

TEST(DamageTest, EveryFlippedBitIsNoticedOrWithoutMeaning) {
  const std::uint64_t seed = AnnounceSeed();
  Tally tally;
  std::uint64_t files = 0;
  for (const Sample& sample : MakeSamples(seed)) {
    SCOPED_TRACE(sample.name);
    Flips(sample, tally).Run();
    files += sample.image.size();
  }
  tally.Print("damage_flips", fmt::format("files={} seed={}", files, seed));
}

// Opening a partitioned table does not read its index and filter, so their corruption is found
// later, and by different code. By default, this test flips every 17th byte of
// the tables of one sample.
TEST(DamageTest, EveryFlippedBitOfAPartitionedTableIsNoticed) {
  const ScopedTinyParts tiny;
  const std::uint64_t seed = AnnounceSeed();
  Tally tally;
  int samples = 0;
  for (const Sample& sample : MakeSamples(seed)) {
    if (!FullCampaign() && sample.name != "closed, not compressed") continue;
    SCOPED_TRACE(sample.name);
    Flips(sample, tally).Run();
    ++samples;
  }
  EXPECT_GT(samples, 0);
  tally.Print("damage_flips_partitioned", fmt::format("samples={} seed={}", samples, seed));
}

// Each block holds one key here. A corrupt block may therefore make at most two of the 400 keys
// unreadable: its own, and the key of the next block if the lookup passes through the corrupt one.
TEST(DamageTest, OnlyTheKeysOfADamagedBlockAreUnreadable) {
  const std::uint64_t seed = AnnounceSeed();
  const Sample sample = MakeLargeSample(seed);
  const Anatomy anatomy(sample);
  Random random(seed);
  Tally tally;
  for (const auto& [file, plan] : anatomy.files()) {
    if (plan.role != Role::kTable) continue;
    // The last 3000 bytes include the filter, index, properties and footer, so leave them intact.
    const std::uint64_t data_end = sample.SizeOf(file) - 3000;
    for (int i = 0; i < (FullCampaign() ? 200 : 15); ++i) {
      const std::uint64_t at = 64 + random.Uniform(data_end - 64);
      tally.Try(sample,
                {.what = fmt::format("{}: flip at {}", file, at),
                 .files = {file},
                 .image = WithFlip(sample.image, file, at, static_cast<unsigned>(at % 8)),
                 .failing_gets_max = 2},
                nullptr);
    }
  }
  tally.Print("damage_large", fmt::format("seed={}", seed));
}

TEST(DamageTest, TheSamplesAnswerWithoutDamage) {
  const std::uint64_t seed = AnnounceSeed();
  auto samples = MakeSamples(seed);
  samples.push_back(MakeLargeSample(seed));
  for (const Sample& sample : samples) {
    const Verdict verdict = Judge(sample, {.what = "nothing", .files = {}, .image = sample.image});
    EXPECT_EQ(verdict.outcome, Outcome::kHarmless) << sample.name << ": " << verdict.why;
    // The seed determines how many of the keys are deleted.
    EXPECT_GE(sample.keys.size(), 7u) << sample.name;
    EXPECT_FALSE(sample.answers.empty()) << sample.name;
    std::string files;
    for (const auto& [file, bytes] : sample.image) {
      files += fmt::format(" {}:{}", file, bytes.size);
    }
    fmt::print("{}:{}\n", sample.name, files);
  }
}

}  // namespace
}  // namespace beachdb::flip_test
