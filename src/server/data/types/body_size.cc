#include "types/body_size.h"

#include <algorithm>
#include <cmath>
#include <numbers>
#include <span>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "base/hash.h"
#include "base/try.h"
#include "types/bloom/bloom_filter.h"
#include "types/list/list_body.h"
#include "types/member_records.h"
#include "types/packed_size.h"
#include "types/sorted_set/sorted_set.h"
#include "types/stream/stream.h"

namespace beachdb::types {
namespace {

enum class SizeKind : std::uint8_t { kStored, kPacked };

struct SizeSample {
  // Each of the next four functions counts one element, and returns whether more are wanted.
  bool Add(std::string_view element) { return Count(SizeOf(element)); }
  bool AddField(std::string_view name, std::string_view value) {
    return Count(SizeOf(name) + SizeOf(value));
  }
  bool AddScored(std::string_view member, double score) {
    return Count(SizeOf(member) +
                 (kind == SizeKind::kPacked ? PackedScoreSize(score) : kScoreSize));
  }
  bool AddEntry(std::span<const std::string_view> fields) {
    // In Redis, the flags, the two parts of the ID and the number of items take two bytes each.
    constexpr std::uint64_t kPackedHeaderBytes = 8;
    std::uint64_t entry_bytes = kind == SizeKind::kPacked ? kPackedHeaderBytes : 0;
    for (std::size_t i = 0; i < fields.size(); ++i) {
      const std::uint64_t size = SizeOf(fields[i]);
      if (kind == SizeKind::kStored || i % 2 == 1) {
        entry_bytes += size;
        continue;
      }
      // A name that the sample has only once stands for the names that it has missed.
      const std::uint64_t uses = ++uses_of_names[Hash64(fields[i])];
      if (uses == 1) bytes += size;
      if (uses != 2) continue;
      bytes -= size;
      shared_bytes += size;
    }
    return Count(entry_bytes);
  }

  std::uint64_t SizeOf(std::string_view text) const {
    return kind == SizeKind::kPacked ? PackedStringSize(type, text) : text.size();
  }
  bool Count(std::uint64_t element_bytes) {
    bytes += element_bytes;
    if (kind == SizeKind::kStored) bytes += kPartPrefixSize + sizeof(std::uint64_t);
    return ++taken < wanted;
  }
  // Divides [0, length) into equal parts, and returns a position in part i. The offsets within the
  // parts vary, so that sizes that repeat with a period do not distort the sample.
  std::uint64_t Position(std::uint64_t i, std::uint64_t parts, std::uint64_t length) const {
    const auto start = [&](std::uint64_t part) {
      return length / parts * part + length % parts * part / parts;
    };
    return start(i) +
           Random(seed * parts + i).Uniform(std::max<std::uint64_t>(start(i + 1) - start(i), 1));
  }

  SizeKind kind;
  Type type;
  std::uint64_t seed = 0;  // Collections of the same shape must not all miss the same elements.
  std::uint64_t wanted = 0;
  std::uint64_t taken = 0;
  std::uint64_t bytes = 0;
  std::uint64_t shared_bytes = 0;  // They do not grow with the number of elements.
  std::unordered_map<std::uint64_t, std::uint64_t> uses_of_names = {};  // by their hashes
};

Status SampleListSizes(const Collection& list, SizeSample& sample) {
  const std::uint64_t count = list.metadata.count;
  const ListVisitor add = [&](std::string_view element) { return sample.Add(element); };
  if (sample.wanted == count) return list_body::Visit(list, {0, count}, ListEnd::kLeft, add);
  for (std::uint64_t i = 0; i < sample.wanted; ++i) {
    const std::uint64_t position = sample.Position(i, sample.wanted, count);
    RETURN_IF_ERROR(list_body::Visit(list, {position, 1}, ListEnd::kLeft, add));
  }
  return OkStatus();
}

// Finding an entry by its rank needs a scan, so the samples are spread over the IDs instead. They
// look forward and backward in turn, so that a long pause favours neither of its sides.
//
// All seeks into a pause find the same two entries, which are often untypical, like the header of a
// burst. So each run of samples skips its first entry, and a larger sample has longer runs instead
// of more seeks.
Status SampleStreamSizes(const Collection& collection, SizeSample& sample) {
  ASSIGN_OR_RETURN(const Stream stream, Stream::Open(collection));
  std::uint64_t run_end = sample.wanted;
  bool skips = false;
  const StreamEntryVisitor add = [&](const StreamEntry& entry) {
    if (std::exchange(skips, false)) return true;
    return sample.AddEntry(entry.fields) && sample.taken < run_end;
  };
  if (sample.wanted == stream.size()) return stream.Visit({}, ScanOrder::kForward, add);
  const StreamId first = stream.first_id();
  ASSIGN_OR_RETURN(const StreamId last, stream.NewestId());
  const auto varying = first.ms == last.ms ? &StreamId::sequence : &StreamId::ms;
  const std::uint64_t runs = std::min(sample.wanted, kDefaultSizeSamples);
  for (std::uint64_t i = 0; i < runs; ++i) {
    run_end = sample.taken + (sample.wanted + i) / runs;
    skips = true;
    StreamId at = first;
    at.*varying += sample.Position(i, runs, last.*varying - first.*varying);
    RETURN_IF_ERROR(i % 2 == 0 ? stream.Visit({at, last}, ScanOrder::kForward, add)
                               : stream.Visit({first, at}, ScanOrder::kReverse, add));
  }
  return OkStatus();
}

// Members are stored in the order of a seeded hash, so the first ones are a random sample.
Status SampleMemberSizes(Collection collection, SizeSample& sample) {
  // The member records of a sorted set may include removed members, which a full count must omit.
  if (collection.metadata.type == Type::kSortedSet && collection.metadata.has(kDeferredRemoval) &&
      sample.wanted == collection.metadata.count) {
    return SortedSet(collection).Visit([&](std::string_view member, double score) {
      return sample.AddScored(member, score);
    });
  }
  return VisitMembers(collection, [&](std::string_view name, std::string_view value) {
    return sample.type == Type::kSortedSet && value.size() == kScoreSize
               ? sample.AddScored(name, ScoreOfSortKey(value))
               : sample.AddField(name, value);
  });
}

// Returns the size of a filter without blocks, as Redis has it, for the same error rates.
std::uint64_t ClassicBloomBytes(const BloomLayout& layout) {
  constexpr double kSquaredLn2 = std::numbers::ln2 * std::numbers::ln2;
  double bits = 0;
  for (const SubFilter& filter : layout.sub_filters())
    bits -= static_cast<double>(filter.capacity) * std::log(filter.error_rate) / kSquaredLn2;
  return static_cast<std::uint64_t>(bits / 8);
}

Result<std::uint64_t> EstimateSizeOfKind(SizeKind kind, const Collection& collection,
                                         std::uint64_t samples) {
  const Type type = collection.metadata.type;
  const std::uint64_t count = collection.metadata.count;
  if (!collection.has_body() || count == 0) return std::uint64_t{0};
  if (type == Type::kString || type == Type::kJson) return count;
  if (type == Type::kBloom) {
    ASSIGN_OR_RETURN(const BloomFilter filter, BloomFilter::Open(collection));
    const std::uint64_t stored = filter.layout().EstimateStoredBytes();
    return kind == SizeKind::kStored ? stored
                                     : std::min(stored, ClassicBloomBytes(filter.layout()));
  }
  SizeSample sample{.kind = kind,
                    .type = type,
                    .seed = collection.metadata.id,
                    .wanted = std::min(samples, count)};
  RETURN_IF_ERROR(type == Type::kList     ? SampleListSizes(collection, sample)
                  : type == Type::kStream ? SampleStreamSizes(collection, sample)
                                          : SampleMemberSizes(collection, sample));
  const std::uint64_t taken = std::max<std::uint64_t>(sample.taken, 1);
  return sample.shared_bytes + sample.bytes / taken * count + sample.bytes % taken * count / taken;
}

}  // namespace

Result<std::uint64_t> EstimateBodySize(const Collection& collection, std::uint64_t samples) {
  return EstimateSizeOfKind(SizeKind::kStored, collection, samples);
}

Result<std::uint64_t> EstimatePackedBodySize(const Collection& collection, std::uint64_t samples) {
  return EstimateSizeOfKind(SizeKind::kPacked, collection, samples);
}

}  // namespace beachdb::types
