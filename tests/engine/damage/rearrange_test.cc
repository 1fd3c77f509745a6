// Truncates, extends, zeroes, reorders, swaps and deletes the files of small databases. Each change
// must be detected, unless the affected bytes are known to be irrelevant.
//
//   BEACHDB_DAMAGE=full   tries every file length and every pair of blocks instead of a sample
//   BEACHDB_SEED=n        generates different sample databases
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "beachdb/db.h"
#include "format/file_names.h"
#include "tests/engine/damage/anatomy.h"
#include "tests/engine/damage/campaign.h"
#include "tests/engine/damage/tally.h"
#include "tests/engine/damage/world.h"
#include "tests/support/sample_size.h"
#include "wal/log_format.h"

namespace beachdb::rearrange_test {
namespace {

constexpr std::uint64_t kBlock = 64;  // in bytes; small, so that small files have many blocks

// Returns the files that an error message may name if `file` is corrupt. If the MANIFEST has lost
// edits, the error may be about any other file.
std::vector<std::string> MayBeNamed(const Sample& sample, const Anatomy& anatomy,
                                    const std::string& file) {
  std::vector<std::string> names = {file};
  if (anatomy.RoleOf(file) == Role::kManifest) {
    for (const auto& [other, contents] : sample.image) names.push_back(other);
  }
  return names;
}

class Rearranger {
 public:
  Rearranger(const Sample& sample, Tally& tally)
      : sample_(sample), anatomy_(sample), tally_(tally) {}

  void CutEverywhere() {
    for (const auto& [file, plan] : anatomy_.files()) {
      const std::uint64_t size = sample_.SizeOf(file);
      for (std::uint64_t at = 0; at < size; at += Stride(plan, at)) Cut(file, at);
      for (const Piece& piece : plan.pieces) {
        for (const std::uint64_t at : {piece.offset, piece.end - 1, piece.end}) {
          if (at < size) Cut(file, at);
        }
      }
    }
  }

  void ContinueWithGarbage(Random& random) {
    for (const auto& [file, plan] : anatomy_.files()) {
      for (const std::size_t more : {1u, 8u, 100u, 5000u}) {
        std::string bytes = sample_.Bytes(file);
        for (std::size_t i = 0; i < more; ++i) bytes += static_cast<char>(random.Next());
        Try(fmt::format("{}: {} bytes of garbage behind it", file, more),
            {{file, sample_.SizeOf(file), UINT64_MAX}},
            With(sample_.image, file, std::move(bytes)));
      }
    }
  }

  // Zeroes each block, swaps it with later blocks of the same file, and overwrites it with the
  // block at the same offset in other files.
  void MoveBlocks() {
    const std::uint64_t step = FullCampaign() ? 1 : 7;
    for (const auto& [file, plan] : anatomy_.files()) {
      const std::string bytes = sample_.Bytes(file);
      const std::vector<std::uint64_t> blocks = UsedBlocks(bytes);
      for (std::size_t i = 0; i < blocks.size(); ++i) {
        Overwrite(file, bytes, blocks[i], std::string(kBlock, '\0'), "zero");
        for (std::size_t j = i + 1; j < blocks.size(); j += step) {
          Exchange(file, bytes, blocks[i], blocks[j]);
        }
      }
      for (const auto& [other, contents] : sample_.image) {
        const std::string from = sample_.Bytes(other);
        for (std::size_t i = 0; other != file && i < blocks.size(); i += step) {
          if ((blocks[i] + 1) * kBlock > from.size()) break;
          Overwrite(file, bytes, blocks[i], from.substr(blocks[i] * kBlock, kBlock),
                    "from " + other + ",");
        }
      }
    }
  }

  void ExchangeFiles(const Sample& twin) {
    for (const auto& [file, contents] : sample_.image) {
      // Substitute the file of the same name from another database with the same history.
      if (twin.image.contains(file)) Replace(file, twin.Bytes(file), "of another database");
      // Substitute each other file of this database.
      for (const auto& [other, unused] : sample_.image) {
        if (other == file || sample_.Bytes(other) == sample_.Bytes(file)) continue;
        Replace(file, sample_.Bytes(other), "a copy of " + other);
      }
    }
  }

  void LoseFiles() {
    for (const auto& [file, contents] : sample_.image) {
      Try(file + ": deleted", {{file}}, Without(sample_.image, file));
      if (contents.size > 0) Try(file + ": empty", {{file}}, With(sample_.image, file, ""));
      if (contents.stored->empty()) continue;
      Try(file + ": all zeros", {{file}},
          With(sample_.image, file, std::string(contents.size, '\0')));
    }
  }

  const Anatomy& anatomy() const { return anatomy_; }

 private:
  // Returns the numbers of up to 150 blocks that are not all zeros, or that directly follow such a
  // block.
  static std::vector<std::uint64_t> UsedBlocks(const std::string& bytes) {
    constexpr std::size_t kMax = 150;
    std::vector<std::uint64_t> blocks;
    bool used = false;
    for (std::uint64_t block = 0; block < bytes.size() / kBlock && blocks.size() < kMax; ++block) {
      const bool before = used;
      used = bytes.find_first_not_of('\0', block * kBlock) < (block + 1) * kBlock;
      if (used || before) blocks.push_back(block);
    }
    return blocks;
  }

  std::uint64_t Stride(const FilePlan& plan, std::uint64_t at) const {
    if (plan.role == Role::kLeftover) return 1021;
    // Only sample the middle of a large value and the header block of a WAL file.
    for (const Piece& piece : plan.pieces) {
      if (at >= piece.offset + 512 && at + 1024 < piece.end) return FullCampaign() ? 61 : 509;
    }
    if (plan.role == Role::kLog && at > 128 && at < 4000) return 61;
    if (plan.role == Role::kLog && at > kLogStageStart + 4000 &&
        (at < kLogDataStart - 1000 || plan.pieces.empty())) {
      return 997;
    }
    if (FullCampaign()) return 1;
    if (plan.role == Role::kLog && !plan.pieces.empty())
      return at > plan.pieces.back().end ? 61 : SampleSize(5, 11);
    return plan.role == Role::kTable ? SampleSize(11, 23) : SampleSize(1, 3);
  }

  void Cut(const std::string& file, std::uint64_t at) {
    Try(fmt::format("{}: cut to {} bytes", file, at), {{file, at, UINT64_MAX}},
        WithSize(sample_.image, file, at));
  }

  void Overwrite(const std::string& file, const std::string& bytes, std::uint64_t block,
                 const std::string& with, const std::string& how) {
    const std::uint64_t at = block * kBlock;
    if (bytes.compare(at, kBlock, with) == 0) return;
    std::string damaged = bytes;
    damaged.replace(at, kBlock, with);
    Try(fmt::format("{}: {} at {}", file, how, at), {{file, at, at + kBlock}},
        With(sample_.image, file, std::move(damaged)));
  }

  void Exchange(const std::string& file, const std::string& bytes, std::uint64_t a,
                std::uint64_t b) {
    const std::string first = bytes.substr(a * kBlock, kBlock);
    const std::string second = bytes.substr(b * kBlock, kBlock);
    if (first == second) return;
    std::string damaged = bytes;
    damaged.replace(a * kBlock, kBlock, second).replace(b * kBlock, kBlock, first);
    Try(fmt::format("{}: blocks at {} and {} exchanged", file, a * kBlock, b * kBlock),
        {{file, a * kBlock, (a + 1) * kBlock}, {file, b * kBlock, (b + 1) * kBlock}},
        With(sample_.image, file, std::move(damaged)));
  }

  void Replace(const std::string& file, std::string bytes, const std::string& by) {
    if (bytes == sample_.Bytes(file)) return;
    Try(fmt::format("{}: replaced by {}", file, by), {{file}},
        With(sample_.image, file, std::move(bytes)));
  }

  void Try(std::string what, const std::vector<Range>& ranges, Image image) {
    const std::string& file = ranges.front().file;
    std::vector<std::string> names = MayBeNamed(sample_, anatomy_, file);
    // A wrong IDENTITY is detected when it is compared with the MANIFEST, so the error may name
    // that file.
    if (anatomy_.RoleOf(file) == Role::kIdentity) names.push_back(sample_.LiveManifest());
    tally_.Try(sample_,
               {.what = std::move(what),
                .files = std::move(names),
                .image = std::move(image),
                .older = anatomy_.OlderFor(ranges)},
               anatomy_.WhyHarmless(ranges));
  }

  const Sample& sample_;
  const Anatomy anatomy_;
  Tally& tally_;
};

TEST(DamageTest, AFileCutAtAnyLengthIsNoticedOrLosesOnlyWhatNothingVouchesFor) {
  const std::uint64_t seed = AnnounceSeed();
  Tally tally;
  for (const Sample& sample : MakeSamples(seed)) Rearranger(sample, tally).CutEverywhere();
  tally.Print("damage_truncations", fmt::format("seed={}", seed));
}

TEST(DamageTest, GarbageBehindAFileIsNoticedOrIgnored) {
  const std::uint64_t seed = AnnounceSeed();
  Random random(seed);
  Tally tally;
  for (const Sample& sample : MakeSamples(seed)) {
    Rearranger(sample, tally).ContinueWithGarbage(random);
  }
  tally.Print("damage_garbage", fmt::format("seed={}", seed));
}

TEST(DamageTest, BlocksZeroedOrAtTheWrongPlaceAreNoticed) {
  const std::uint64_t seed = AnnounceSeed();
  Tally tally;
  for (const Sample& sample : MakeSamples(seed)) Rearranger(sample, tally).MoveBlocks();
  tally.Print("damage_blocks", fmt::format("seed={}", seed));
}

TEST(DamageTest, FilesOfAnotherDatabaseOrOfAnotherNameAreNoticed) {
  const std::uint64_t seed = AnnounceSeed();
  Tally tally;
  const auto samples = MakeSamples(seed);
  const auto twins = MakeSamples(seed + 1);
  for (std::size_t i = 0; i < samples.size(); ++i) {
    Rearranger(samples[i], tally).ExchangeFiles(twins[i]);
  }
  tally.Print("damage_exchanged", fmt::format("seed={}", seed));
}

TEST(DamageTest, FilesThatAreGoneEmptyOrZeroedAreNoticed) {
  const std::uint64_t seed = AnnounceSeed();
  Tally tally;
  for (const Sample& sample : MakeSamples(seed)) Rearranger(sample, tally).LoseFiles();
  tally.Print("damage_lost", fmt::format("seed={}", seed));
}

// Returns the first offset at which `a` and `b` differ, if any. Both count as padded with zeros.
std::optional<std::uint64_t> FirstDifference(const std::string& a, const std::string& b) {
  for (std::uint64_t at = 0; at < std::max(a.size(), b.size()); ++at) {
    if ((at < a.size() ? a[at] : '\0') != (at < b.size() ? b[at] : '\0')) return at;
  }
  return std::nullopt;
}

// Replaces one file with an older version of itself, as if a single file had been restored from a
// backup.
TEST(DamageTest, AnOlderCopyOfAFileIsNoticedOrLosesOnlyWhatNothingVouchesFor) {
  const std::uint64_t seed = AnnounceSeed();
  Tally tally;
  for (const Sample& sample : MakeSamples(seed)) {
    const Anatomy anatomy(sample);
    for (const Image& earlier : sample.earlier) {
      for (const auto& [file, contents] : earlier) {
        const auto now = sample.image.find(file);
        if (now == sample.image.end() || *now->second.stored == *contents.stored) continue;
        Image image = sample.image;
        image[file].stored = contents.stored;
        image[file].size = std::max(contents.size, contents.stored->size());
        // Everything from the first difference between the two versions onwards is lost.
        const std::string then = BytesInPlace(file, contents);
        const std::string in_place = BytesInPlace(file, now->second);
        const std::optional<std::uint64_t> from = FirstDifference(then, in_place);
        if (!from.has_value()) continue;  // the staged records have only been moved
        const std::vector<Range> lost = {{file, *from}};
        tally.Try(sample,
                  {.what = file + ": an older copy",
                   .files = MayBeNamed(sample, anatomy, file),
                   .image = image,
                   .older = anatomy.OlderFor(lost)},
                  anatomy.RoleOf(file) == Role::kCurrent
                      ? "CURRENT of before a rotation, whose MANIFEST is still there"
                      : anatomy.WhyHarmless(lost));
      }
    }
  }
  tally.Print("damage_older_copies", fmt::format("seed={}", seed));
}

TEST(DamageTest, ForeignFilesAreNeverTouchedAndLeftoversOfOursGo) {
  const std::uint64_t seed = AnnounceSeed();
  const std::string junk = "not a file of ours";
  for (const Sample& sample : MakeSamples(seed)) {
    SCOPED_TRACE(sample.name);
    Image image = sample.image;
    const std::vector<std::string> foreign = {
        "notes.txt",      "7.sst",      "000007.sst.bak",   "MANIFEST",
        "0000000007.sst", "current",    "MANIFEST-000001.", ".000009.wal",
        "notes.tmp",      "000980.sst", "MANIFEST-000981",  "000982.wal"};
    const std::vector<std::string> leftovers = {"000990.sst", "MANIFEST-000991", "CURRENT.tmp"};
    for (const auto& name : foreign) image = With(image, name, junk);
    for (const auto& name : leftovers) image = With(image, name, "");
    ImageFileSystem fs(image);
    OneThreadWorld world(fs);
    Options options = sample.options;
    options.environment = &world;
    {
      auto db = Db::Open("db", options);
      ASSERT_TRUE(db.ok()) << db.error().ToString();
      ASSERT_TRUE(db->Put("new", "value").ok());
      ASSERT_TRUE(db->Close().ok());
    }
    const Image after = fs.Capture();
    for (const auto& name : foreign) EXPECT_TRUE(after.contains(name)) << name << " is gone";
    for (const auto& name : leftovers) EXPECT_FALSE(after.contains(name)) << name << " is there";
    for (const auto& [name, contents] : after) {
      const auto parsed = ParseFileName(name);
      if (!parsed) continue;
      EXPECT_TRUE(parsed->number < 990 || parsed->number > 991) << "used again: " << name;
    }
  }
}

// The file has the size of a WAL file, and its number is too high for an obsolete one. Recovery
// must therefore report it instead of deleting it.
TEST(DamageTest, AStrangeLogIsRefusedByName) {
  for (const Sample& sample : MakeSamples(AnnounceSeed())) {
    const Verdict verdict =
        Judge(sample, {.what = "a strange log",
                       .files = {"000990.wal"},
                       .image = With(sample.image, "000990.wal", std::string(17 * kLogPage, 'x'))});
    EXPECT_EQ(verdict.outcome, Outcome::kDetected) << sample.name << ": " << verdict.why;
  }
}

}  // namespace
}  // namespace beachdb::rearrange_test
