// Implements Db::EstimateRange, which adds up one estimate for each memtable and table.
//
// The manifest describes a table that lies entirely inside the range. For a table that holds a
// bound of the range, the index gives the blocks in the range and their size. The two outer blocks
// are counted exactly, and a sample of the blocks between them gives the keys per block. Value
// tables are not read, because each reference states the size of its value.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string_view>

#include "base/try.h"
#include "beachdb/db.h"
#include "engine/engine.h"
#include "kv/reference.h"
#include "manifest/value_table.h"
#include "memtable/range_sampler.h"
#include "sstable/data_block.h"
#include "sstable/index_cursor.h"
#include "sstable/table.h"
#include "tree/read_state.h"

namespace beachdb {
namespace {

// The maximum number of blocks that are read from one table, in addition to the two outer blocks.
constexpr std::uint32_t kSampledBlocks = 8;

class RangeEstimator {
 public:
  RangeEstimator(const ReadState& state, std::string_view begin, std::string_view end)
      : state_(state), begin_(begin), end_(end) {
    const ValueTotals values = ValueTotals::Of(state.version->values);
    const auto raw_bytes = static_cast<double>(values.live.bytes + values.dead.bytes);
    if (raw_bytes > 0) value_scale_ = static_cast<double>(values.file_bytes) / raw_bytes;
  }

  Result<RangeAmount> Total() const {
    RangeAmount total = RangeSampler::Estimate(*state_.active, begin_, end_);
    for (const MemTableRef& table : state_.waiting) {
      total.Add(RangeSampler::Estimate(*table, begin_, end_));
    }
    for (const LevelView& level : state_.levels) {
      for (const TableRef& slot : level.tables()) {
        ASSIGN_OR_RETURN(const RangeAmount amount, OfTable(*slot));
        total.Add(amount);
      }
    }
    return total;
  }

 private:
  // Holds the contents of some data blocks.
  struct Blocks {
    RangeAmount entries;  // its bytes are those of the separated values
    double stored = 0;    // the bytes of the blocks themselves
  };

  bool IsBeforeEnd(std::string_view key) const { return end_.empty() || key < end_; }

  Result<RangeAmount> OfTable(TableSlot& slot) const {
    const FileMetadata& file = slot.file();
    if (file.entries == 0 || file.largest < begin_ || !IsBeforeEnd(file.smallest)) {
      return RangeAmount();
    }
    const RangeAmount whole{.keys = static_cast<double>(
                                file.distinct_keys - std::min(file.distinct_keys, file.tombstones)),
                            .bytes = static_cast<double>(file.size) +
                                     value_scale_ * static_cast<double>(file.references.bytes)};
    if (begin_ <= file.smallest && IsBeforeEnd(file.largest)) return whole;
    ASSIGN_OR_RETURN(const std::shared_ptr<Table> table, slot.Open());
    ASSIGN_OR_RETURN(const Blocks part, OfPart(table->blocks()));
    // The index and the filter are shared out in proportion to the data blocks.
    const double share = part.stored / static_cast<double>(table->properties().data_bytes);
    const double bytes = share * static_cast<double>(file.size) + value_scale_ * part.entries.bytes;
    return RangeAmount{.keys = std::min(part.entries.keys, static_cast<double>(file.distinct_keys)),
                       .bytes = std::min(bytes, whole.bytes)};
  }

  Result<Blocks> OfPart(const BlockLoader& blocks) const {
    IndexCursor index(blocks);
    ASSIGN_OR_RETURN(const BlockPlace first, index.Find(begin_, UINT64_MAX, PartRead()));
    ASSIGN_OR_RETURN(const BlockPlace last, end_.empty()
                                                ? index.AtNumber(blocks.size() - 1, PartRead())
                                                : index.Find(end_, UINT64_MAX, PartRead()));
    ASSIGN_OR_RETURN(Blocks sum, OfBlock(blocks, first));
    if (last.number == first.number) return sum;
    ASSIGN_OR_RETURN(const Blocks back, OfBlock(blocks, last));
    sum.entries.Add(back.entries);
    sum.stored += back.stored +
                  static_cast<double>(last.handle.offset - first.handle.offset - first.handle.size);
    const std::uint64_t between = last.number - first.number - 1;
    const std::uint64_t samples = std::min<std::uint64_t>(between, kSampledBlocks);
    for (std::uint64_t i = 0; i < samples; ++i) {
      const auto step = static_cast<std::uint32_t>((2 * i + 1) * between / (2 * samples));
      ASSIGN_OR_RETURN(const BlockPlace place, index.AtNumber(first.number + 1 + step, PartRead()));
      ASSIGN_OR_RETURN(const Blocks sample, OfBlock(blocks, place));
      sum.entries.Add(sample.entries, static_cast<double>(between) / static_cast<double>(samples));
    }
    return sum;
  }

  // Reads one block without caching it, and counts its entries that are in the range.
  Result<Blocks> OfBlock(const BlockLoader& blocks, const BlockPlace& place) const {
    ASSIGN_OR_RETURN(const BlockRef block, blocks.Read(place));
    const DataBlock data(block.block()->data());
    const std::uint32_t from = begin_.empty() ? 0 : data.LowerBound(begin_, UINT64_MAX);
    const std::uint32_t to = end_.empty() ? data.size() : data.LowerBound(end_, UINT64_MAX);
    Blocks counted;
    for (std::uint32_t i = from; i < to; ++i) {
      const DataBlock::Entry entry = data.At(i);
      const Kind kind = TrailerKind(entry.trailer);
      if (kind != Kind::kDelete && (i == 0 || !data.NextHasSameKey(i - 1))) ++counted.entries.keys;
      if (IsReference(kind)) {
        counted.entries.bytes += static_cast<double>(ReferenceIn(kind, entry.value).size);
      }
    }
    counted.stored = static_cast<double>(place.handle.size) * (to - from) / data.size();
    return counted;
  }

  const ReadState& state_;
  const std::string_view begin_;
  const std::string_view end_;  // empty if there is no upper bound
  double value_scale_ = 1;      // the bytes in value tables for each byte of a separated value
};

}  // namespace

Result<RangeEstimate> Engine::EstimateRange(std::string_view begin, std::string_view end) const {
  if (!end.empty() && end < begin) {
    return Error(Code::kInvalidArgument, "EstimateRange: the range ends before it begins");
  }
  if (!end.empty() && end == begin) return RangeEstimate();
  const ReadStateRef state = tree_->TakeCurrent();
  ASSIGN_OR_RETURN(const RangeAmount total, RangeEstimator(*state, begin, end).Total());
  // std::llround would need libm, which C programs do not link with the static library.
  const auto rounded = [](double amount) {
    return (static_cast<std::uint64_t>(2 * amount) + 1) / 2;
  };
  return RangeEstimate{.bytes = rounded(total.bytes), .keys = rounded(total.keys)};
}

Result<RangeEstimate> Db::EstimateRange(std::string_view begin, std::string_view end) const {
  if (!Engine::IsOpen(engine_.get())) return Engine::WhyClosed(engine_.get());
  return engine_->EstimateRange(begin, end);
}

}  // namespace beachdb
