#include "background/space_survey.h"

#include <algorithm>
#include <utility>

#include "base/epoch.h"
#include "base/random.h"
#include "base/try.h"
#include "sstable/table_iterator.h"

namespace beachdb {
namespace {

// A table is rewritten when at least 1/16 of its bytes are dead (deleted, overwritten or expired).
// The manual promises that dead bytes stay below a tenth of the live bytes. This threshold is lower
// than a tenth to allow for sampling error.
constexpr std::uint64_t kDeadShare = 16;
// No table is rewritten until all tables together hold at least this many bytes of deleted,
// overwritten or expired data.
constexpr std::uint64_t kReclaimMin = 256u << 10;
constexpr std::uint64_t kLargeValue = 512;  // a value of at least this many bytes counts as large
// The tables are sampled again once another 1/100 of their total bytes has expired.
constexpr std::uint64_t kExpiringShare = 100;

constexpr double kSamplesInAll = 2048;
constexpr double kSamplesMin = 64;  // the minimum number of samples per table
constexpr double kSamplesMax = 512;
// References to compressed values get more samples, in proportion to the compression ratio up to
// this limit. One sample then stands for the same share of the stored bytes.
constexpr double kSampleFactorMax = 32;
constexpr std::size_t kCachedSampleBytes = 4u << 20;

std::uint64_t StoredSize(const DataBlock::Entry& entry) {
  // The fixed overhead of one entry in a data block, in bytes. It consists of the 4 key bytes in
  // the block's search array, the entry's offset, the key size, and the seqno and kind.
  constexpr std::uint64_t kOverhead = 15;
  return kOverhead + entry.tail_size() + entry.value.size();
}

// Returns how many samples to take from `bytes` of data, in a database of `table_bytes`.
std::uint64_t SampleCount(std::uint64_t bytes, std::uint64_t table_bytes) {
  const double share = static_cast<double>(bytes) / static_cast<double>(table_bytes);
  return std::min(bytes, static_cast<std::uint64_t>(
                             std::clamp(kSamplesInAll * share, kSamplesMin, kSamplesMax)));
}

// Returns how many bytes the value tables store for each byte of their values, but at most 1.
double ValueScaleOf(const Version& version) {
  const ValueTotals totals = ValueTotals::Of(version.values);
  const std::uint64_t value_bytes = totals.live.bytes + totals.dead.bytes;
  if (totals.file_bytes >= value_bytes) return 1;
  return static_cast<double>(totals.file_bytes) / static_cast<double>(value_bytes);
}

// Returns the index of the entry that is stored at `position` in the block. `position` is a
// fraction of the block's size, from 0 to 1.
std::uint32_t EntryAtPosition(const DataBlock& block, double position) {
  std::uint64_t total = 0;
  for (std::uint32_t i = 0; i < block.size(); ++i) total += StoredSize(block.At(i));
  const auto target = static_cast<std::uint64_t>(position * static_cast<double>(total));
  std::uint64_t end = 0;
  for (std::uint32_t i = 0; i + 1 < block.size(); ++i) {
    end += StoredSize(block.At(i));
    if (target < end) return i;
  }
  return block.size() - 1;
}

// Returns true if the table may hold deleted or overwritten entries, or values with a TTL. Returns
// false if the metadata alone rules out all of these, in which case the table does not need to be
// sampled.
bool MayHoldDead(const ReadState& state, int level, const FileMetadata& file) {
  if (!file.endings.has_value() || file.endings->count > 0) return true;
  if (file.tombstones + file.old_versions() + file.range_deleted > 0) return true;
  const std::string_view smallest = file.smallest;
  const std::string_view largest = file.largest;
  for (int upper = 0; upper < std::max(level, 1); ++upper) {
    for (const FileRef& other : state.version->Overlapping(upper, &smallest, &largest)) {
      if (level > 0 || other->largest_seqno > file.largest_seqno) return true;
    }
  }
  const auto overlaps = [&](const MemTableRef& table) {
    const EpochGuard guard;
    MemTable::Iterator entry = table->NewIterator();
    entry.Seek(smallest, SeekTrailer(kMaxSeqno));
    return table->range_tombstones() > 0 || (entry.Valid() && entry.user_key() <= largest);
  };
  return overlaps(state.active) ||
         std::any_of(state.waiting.begin(), state.waiting.end(), overlaps);
}

}  // namespace

void SpaceSurvey::Sample::HideBy(const ValueShape& newer) {
  hidden = true;
  // Dropping a reference is cheap, so it need not wait even if its value was merely replaced.
  const bool replaced = !entry.is_reference && 2 * newer.value_bytes >= entry.value_bytes;
  replaced_until = replaced ? newer.expires_at : 0;
}

void SpaceSurvey::DeadBytes::Add(const Sample& sample, std::uint64_t now) {
  const bool expired = sample.entry.IsExpired(now);
  if (!expired && !sample.hidden) return;
  all += sample.weight;
  if (sample.entry.value_bytes >= kLargeValue && (expired || sample.replaced_until <= now)) {
    large += sample.weight;
  }
}

std::uint64_t SpaceSurvey::Round::CountedSize(const FileMetadata& file) const {
  if (activity != Activity::kResting) return file.weight();
  return file.size +
         static_cast<std::uint64_t>(value_scale * static_cast<double>(file.references.bytes));
}

std::uint64_t SpaceSurvey::LeastWorthwhile() const {
  return std::min<std::uint64_t>(kReclaimMin, context_.options.table_size / 2);
}

SurveyResult SpaceSurvey::Run(Activity activity, std::uint64_t horizon, std::uint64_t now,
                              const std::function<bool()>& stopped) {
  const VersionRef version = tree_.version();
  Round round{.activity = activity, .horizon = horizon, .now = now, .expiring = {}};
  round.value_scale = ValueScaleOf(*version);
  for (const auto& files : version->levels) {
    round.table_bytes += WeightOf(files);
    for (const FileRef& file : files) round.counted_bytes += round.CountedSize(*file);
  }
  SurveyResult result;
  auto earlier = std::exchange(cached_, {});
  if (round.table_bytes < LeastWorthwhile()) return result;
  std::vector<Tally> tallies;
  std::size_t cached_bytes = 0;
  // Visit the deepest level first. The sample cache has limited space, and tables in deep levels
  // benefit most from it because they live longest.
  for (int level = kLevels - 1; level >= 0; --level) {
    for (const FileRef& file : version->levels[level]) {
      if (stopped()) return {};
      std::vector<Sample> samples = std::move(earlier[file->number]);
      Tally tally{.level = level, .file = file, .durable = {}, .flushed = {}};
      const Status examined = Examine(round, samples, tally);
      if (examined.ok()) tallies.push_back(std::move(tally));
      if (result.status.ok()) result.status = examined;
      for (const Sample& sample : samples) cached_bytes += sizeof(Sample) + sample.key.size();
      if (cached_bytes <= kCachedSampleBytes) cached_[file->number] = std::move(samples);
    }
  }
  result.sparse = Select(round, tallies, &Tally::durable);
  const auto freed = [](const std::vector<SparseTable>& sparse) {
    double bytes = 0;
    for (const SparseTable& table : sparse) {
      bytes += table.dead_share * static_cast<double>(table.file->weight());
    }
    return bytes;
  };
  // Decide whether to flush the active memtable early. A flush makes the memtable's deletes and
  // overwrites take effect in the tables, so that rewrites can free more space. The extra space
  // must exceed the bytes that the flush writes, unless the database has been idle for a long time
  // (kResting).
  const std::uint64_t cost =
      activity == Activity::kResting ? 0 : tree_.TakeCurrent()->active->BytesUsed();
  const double gain = freed(Select(round, tallies, &Tally::flushed)) - freed(result.sparse);
  result.flush = gain >= static_cast<double>(std::max(cost, round.counted_bytes / kExpiringShare));
  std::uint64_t expired = 0;
  for (const auto& [second, bytes] : round.expiring) {
    expired += bytes;
    if (expired < round.counted_bytes / kExpiringShare) continue;
    result.due = second;
    break;
  }
  return result;
}

Result<std::vector<SpaceSurvey::Sample>> SpaceSurvey::TakeSamples(const FileRef& file,
                                                                  const Round& round) {
  ASSIGN_OR_RETURN(const std::shared_ptr<Table> table, tables_.SlotOf(file)->Open());
  const BlockLoader& blocks = table->blocks();
  std::vector<Sample> samples;
  if (blocks.size() == 0) return samples;
  const std::uint64_t begin = kFileHeaderSize;
  const std::uint64_t bytes = blocks.data_end() - begin;
  const std::uint64_t count = SampleCount(bytes, round.table_bytes);
  // Divide the table into `count` equal intervals, and sample a random offset in each. Fixed
  // offsets would bias the estimate if the data had a periodic pattern.
  Random random(file->number);
  IndexCursor cursor(blocks);
  BlockRef block;
  BlockPlace place;
  std::string key;
  for (std::uint64_t i = 0; i < count; ++i) {
    const std::uint64_t stride = bytes * (i + 1) / count - bytes * i / count;
    const std::uint64_t offset = begin + bytes * i / count + random.Uniform(stride);
    if (place.handle.end() <= offset) {
      block = BlockRef();
      ASSIGN_OR_RETURN(place, cursor.AtOffset(offset, kUncachedPartRead));
      ASSIGN_OR_RETURN(block, ReadBlockUncounted(blocks, place));
    }
    const BlockHandle& handle = place.handle;
    const DataBlock data(block.block()->data());
    const std::uint32_t index =
        EntryAtPosition(data, static_cast<double>(offset - handle.offset) / handle.size);
    const DataBlock::Entry entry = data.At(index);
    data.CopyKey(index, &key);
    const ValueShape shape = ValueShape::Of(entry.trailer + table->base_trailer(), entry.value);
    if (samples.empty() || samples.back().key != key || samples.back().entry.seqno != shape.seqno) {
      samples.push_back({.key = key,
                         .entry = shape,
                         .tombstone = TrailerKind(entry.trailer) == Kind::kDelete,
                         .checked = shape.seqno});
    }
    samples.back().weight += stride;
  }
  if (file->references.values > 0) RETURN_IF_ERROR(SampleReferences(*table, *file, round, samples));
  return samples;
}

// A reference takes a few bytes of its table, but may stand for a huge value. The references are
// therefore sampled separately, by the size of their values. That needs a scan of the table.
Status SpaceSurvey::SampleReferences(Table& table, const FileMetadata& file, const Round& round,
                                     std::vector<Sample>& samples) {
  const std::uint64_t bytes = std::max<std::uint64_t>(file.references.bytes, 1);
  const auto factor = static_cast<std::uint64_t>(std::min(1 / round.value_scale, kSampleFactorMax));
  const std::uint64_t stride =
      bytes / std::min(bytes, factor * SampleCount(bytes, round.table_bytes));
  Random random(file.number);
  std::uint64_t interval = 0;  // the start of the interval that holds `next`
  std::uint64_t next = random.Uniform(stride);
  std::uint64_t passed = 0;
  TableIterator entry(table, ScanKind::kCompact);
  for (entry.SeekToFirst(); entry.Valid(); entry.Next()) {
    if (!IsReference(TrailerKind(entry.trailer()))) continue;
    const ValueShape shape = ValueShape::Of(entry.trailer(), entry.value());
    passed += shape.value_bytes;
    if (next >= passed) continue;
    samples.push_back(
        {.key = std::string(entry.user_key()), .entry = shape, .checked = shape.seqno});
    for (; next < passed; next = interval + random.Uniform(stride)) {
      samples.back().weight += stride;
      interval += stride;
    }
  }
  return entry.status();
}

Status SpaceSurvey::Examine(Round& round, std::vector<Sample>& samples, Tally& tally) {
  const FileMetadata& file = *tally.file;
  // Skip a table that holds only range deletes. Such a table always contains one placeholder
  // tombstone. Sampling would count that tombstone as reclaimable space, although no rewrite can
  // remove it.
  if (file.range_tombstones > 0 && file.entries == 1 && file.tombstones == 1) return OkStatus();
  // Get the current set of memtables and tables anew for each table. Holding one set for the whole
  // survey would keep obsolete files from being deleted.
  const ReadStateRef state = tree_.TakeCurrent();
  if (!state->version->Holds(tally.level, file) || !MayHoldDead(*state, tally.level, file)) {
    return OkStatus();
  }
  if (samples.empty()) {
    ASSIGN_OR_RETURN(samples, TakeSamples(tally.file, round));
  }
  Seqno in_tables = file.largest_seqno;
  for (int level = 0; level <= tally.level; ++level) {
    for (const FileRef& other : state->version->levels[level]) {
      in_tables = std::max(in_tables, other->largest_seqno);
    }
  }
  VersionFinder finder(state, context_.snapshots.Readable(), tally.level, tally.file);
  for (Sample& sample : samples) {
    if (round.activity != Activity::kResting && sample.entry.value_bytes < kLargeValue) continue;
    const Seqno up_to = sample.hidden ? finder.visible() : finder.OldestReader(sample.entry.seqno);
    ASSIGN_OR_RETURN(const auto durable, finder.NewerInTables(sample.key, sample.checked, up_to));
    if (durable.has_value()) sample.HideBy(*durable);
    sample.checked = std::max(sample.checked, std::min(up_to, in_tables));

    Sample seen = sample;
    if (sample.tombstone && !sample.hidden) {
      ASSIGN_OR_RETURN(const bool hides, finder.HasOlder(sample.key, sample.entry.seqno));
      seen.hidden = !hides;
    }
    tally.durable.Add(seen, round.horizon);
    ASSIGN_OR_RETURN(const auto recent, finder.NewerInMemTables(sample.key, sample.checked, up_to));
    if (recent.has_value()) seen.HideBy(*recent);
    tally.flushed.Add(seen, round.now);

    std::uint64_t changes_at = seen.entry.expires_at;
    if (seen.replaced_until > round.now) changes_at = std::min(changes_at, seen.replaced_until);
    if (changes_at > round.now && changes_at != ValueShape::kNoExpiry) {
      round.expiring[changes_at] += sample.weight;
    }
  }
  return OkStatus();
}

std::vector<SparseTable> SpaceSurvey::Select(const Round& round, const std::vector<Tally>& tallies,
                                             DeadBytes Tally::*which) const {
  DeadBytes total;
  for (const Tally& tally : tallies) {
    total.large += (tally.*which).large;
    total.all += (tally.*which).all;
  }
  const std::uint64_t least = std::max(LeastWorthwhile(), round.counted_bytes / kDeadShare);
  const bool large_count = total.large >= least;
  const bool all_count = total.all >= least && round.activity == Activity::kResting;
  std::vector<SparseTable> sparse;
  for (const Tally& tally : tallies) {
    const DeadBytes& dead = tally.*which;
    const std::uint64_t size = round.CountedSize(*tally.file);
    Activity needs = Activity::kResting;
    if (large_count && dead.large * kDeadShare >= size) {
      needs = dead.large * 2 >= size ? Activity::kWriting : Activity::kPaused;
    } else if (!all_count || dead.all * kDeadShare < size) {
      continue;
    }
    if (needs > round.activity) continue;
    sparse.push_back(
        {.level = tally.level,
         .file = tally.file,
         .dead_share = static_cast<double>(dead.all) / static_cast<double>(tally.file->weight()),
         .needs = needs});
  }
  std::stable_sort(sparse.begin(), sparse.end(), [](const SparseTable& a, const SparseTable& b) {
    return a.dead_share > b.dead_share;
  });
  return sparse;
}

}  // namespace beachdb
