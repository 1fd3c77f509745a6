#include "types/bloom/bloom_filter.h"

#include <span>

#include "base/hash.h"
#include "base/try.h"
#include "types/string/string.h"

namespace beachdb::types {
namespace {

// The costs, in units of work, of visiting one sub-filter and of testing or setting one bit.
constexpr std::uint64_t kSubFilterWork = 32;
constexpr std::uint64_t kBloomBitWork = 4;

// Returns the work that it took to choose the size of the last sub-filter.
std::uint64_t SizingWork(const BloomLayout& layout) {
  return layout.sub_filters().back().blocks() == 1 ? 4u << 10 : 256u << 10;
}

}  // namespace

// Derives an item's block and bits in each sub-filter. They are independent of each other, because
// the usual double hashing has too few patterns within a block for low error rates. Stored filters
// depend on these functions, so they must never change.
class BloomFilter::ItemHash {
 public:
  explicit ItemHash(std::string_view item) : hash_(XXH3_128bits(item.data(), item.size())) {}

  std::uint64_t ChunkIn(const SubFilter& filter) const {
    return filter.first_chunk + Draw(filter, 0) % filter.blocks();
  }
  bool IsSetIn(const SubFilter& filter, std::string_view block) const {
    for (std::uint64_t i = 1; i <= filter.hashes; ++i) {
      const std::uint64_t bit = Bit(filter, i);
      if ((block[bit / 8] & (1 << bit % 8)) == 0) return false;
    }
    return true;
  }
  void SetIn(const SubFilter& filter, std::span<char> block) const {
    for (std::uint64_t i = 1; i <= filter.hashes; ++i) {
      const std::uint64_t bit = Bit(filter, i);
      block[bit / 8] = static_cast<char>(block[bit / 8] | (1 << bit % 8));
    }
  }

 private:
  // This is the output function of SplitMix64.
  static std::uint64_t Mix(std::uint64_t x) {
    x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9;
    x = (x ^ (x >> 27)) * 0x94d049bb133111eb;
    return x ^ (x >> 31);
  }
  std::uint64_t Draw(const SubFilter& filter, std::uint64_t i) const {
    const std::uint64_t step = filter.first_chunk * 128 + i;  // An item has fewer than 128 bits.
    return Mix(Mix(hash_.low64 + step * 0x9e3779b97f4a7c15) ^ hash_.high64);
  }
  std::uint64_t Bit(const SubFilter& filter, std::uint64_t i) const {
    return ((Draw(filter, i) >> 32) * 8 * filter.block_bytes()) >> 32;
  }

  XXH128_hash_t hash_;
};

Result<BloomFilter> BloomFilter::Reserve(Collection empty, const BloomOptions& options) {
  BloomLayout layout(options);
  RETURN_IF_ERROR(empty.records().Spend(SizingWork(layout)));
  return Create(std::move(empty), std::move(layout));
}

Result<BloomFilter> BloomFilter::Create(Collection empty, BloomLayout layout) {
  RETURN_IF_ERROR(empty.AddBody());
  BloomFilter filter(std::move(empty), std::move(layout));
  filter.chunks_.Extend(filter.layout_.EndOffset());
  filter.is_changed_ = true;
  return filter;
}

Result<BloomFilter> BloomFilter::Open(Collection stored) {
  Result<BloomLayout> layout = BloomLayout::Decode(stored.metadata.payload);
  if (!layout.ok()) return stored.Damaged(layout.error().message());
  if (!stored.has_body() || stored.metadata.count != layout->EndOffset())
    return stored.Damaged("its body does not match its sub-filters");
  RETURN_IF_ERROR(stored.records().Spend(kSubFilterWork * layout->sub_filters().size()));
  return BloomFilter(std::move(stored), std::move(*layout));
}

Result<bool> BloomFilter::MayContain(std::string_view item) { return MayContain(ItemHash(item)); }

// The newest sub-filter comes first, because it is the largest.
Result<bool> BloomFilter::MayContain(const ItemHash& hash) {
  const std::vector<SubFilter>& filters = layout_.sub_filters();
  for (auto filter = filters.rbegin(); filter != filters.rend(); ++filter) {
    RETURN_IF_ERROR(records().Spend(kSubFilterWork + kBloomBitWork * filter->hashes));
    ASSIGN_OR_RETURN(const std::string_view block, chunks_.ViewChunk(hash.ChunkIn(*filter)));
    if (hash.IsSetIn(*filter, block)) return true;
  }
  return false;
}

Result<BloomFilter::Added> BloomFilter::Add(std::string_view item) {
  const ItemHash hash(item);
  ASSIGN_OR_RETURN(const bool is_present, MayContain(hash));
  if (is_present) return Added::kPresent;
  if (layout_.is_full()) {
    if (!layout_.can_grow()) return Added::kFull;
    layout_.Grow();
    chunks_.Extend(layout_.EndOffset());
    RETURN_IF_ERROR(records().Spend(SizingWork(layout_)));
  }
  const SubFilter& last = layout_.sub_filters().back();
  ASSIGN_OR_RETURN(const std::span<char> block, chunks_.EditChunk(hash.ChunkIn(last)));
  hash.SetIn(last, block);
  layout_.CountItem();
  is_changed_ = true;
  return Added::kNew;
}

Status BloomFilter::VisitChunks(std::uint64_t first, const ChunkVisitor& visit) const {
  return records().Scan(StringChunkKey(collection(), first), collection().EndOf(Part::kChunks),
                        ScanOrder::kForward, [&](const Record& record) -> Result<bool> {
                          ASSIGN_OR_RETURN(const std::uint64_t index,
                                           IndexOfChunk(collection(), record));
                          return visit(index, record.value);
                        });
}

Status BloomFilter::MergeChunk(std::uint64_t index, std::string_view bytes) {
  if (bytes.empty() || bytes.size() > layout_.BlockBytesAt(index))
    return Error(Code::kInvalidArgument, "a chunk is empty or lies outside the sub-filters");
  RETURN_IF_ERROR(records().Spend(kStringChunkBytes));
  ASSIGN_OR_RETURN(const std::span<char> block, chunks_.EditChunk(index));
  for (std::size_t i = 0; i < bytes.size(); ++i) block[i] = static_cast<char>(block[i] | bytes[i]);
  is_changed_ = true;
  return OkStatus();
}

Status BloomFilter::Save() {
  if (!is_changed_) return OkStatus();
  chunks_.collection().metadata.payload = layout_.Encode();
  return chunks_.Save();
}

Status CheckBloomFilter(const Collection& collection) {
  ASSIGN_OR_RETURN(const BloomFilter filter, BloomFilter::Open(collection));
  RETURN_IF_ERROR(CheckChunks(collection));
  return filter.VisitChunks(0, [&](std::uint64_t index, std::string_view bytes) -> Result<bool> {
    if (bytes.size() > filter.layout().BlockBytesAt(index))
      return collection.Damaged("a chunk is longer than its block");
    return true;
  });
}

}  // namespace beachdb::types
