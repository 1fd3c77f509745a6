// Stores the key ranges of EmptyRanges (empty_ranges.h), for readers that take no lock.
//
// The key space is divided into parts, and each part has a short immutable list of its ranges. A
// change copies only the list of one part, so it costs the same with ten queues as with thousands.
// A list keeps all its keys in one buffer, so that a search causes few CPU cache misses. A range
// that crosses the boundary between two parts is stored as two ranges. Replaced lists are freed by
// epoch-based reclamation.
//
// Thread safety: any thread may call EndOf and BeginBefore. Only one thread at a time may call the
// other functions.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/shared_atomic.h"
#include "kv/internal_key.h"

namespace beachdb {

// The keys in [begin, end) have no visible put for any snapshot at or after `since`.
struct EmptyRange {
  std::string begin;
  std::string end;
  Seqno since = 0;
};

class EmptyRangeList {
 public:
  static constexpr std::size_t kBoundMax = 1024;  // the longest bound of a range, in bytes

  // A part holds up to `part_ranges_max` ranges, and is then divided. Once there are `parts_max`
  // parts, a full part forgets its oldest range instead.
  explicit EmptyRangeList(std::size_t part_ranges_max = 32, std::size_t parts_max = 256);
  ~EmptyRangeList() { delete parts_.load(); }
  EmptyRangeList(const EmptyRangeList&) = delete;
  EmptyRangeList& operator=(const EmptyRangeList&) = delete;

  std::size_t size() const { return size_; }

  // These three functions work like those of EmptyRanges.
  bool EndOf(std::string_view key, Seqno snapshot, std::string& end) const;
  bool BeginBefore(std::string_view end, Seqno snapshot, std::string& begin) const;
  void ForgetUpTo(Seqno seqno);

  // Adds a range. `oldest` is the seqno of the oldest snapshot that may still search the list.
  void Insert(const EmptyRange& range, Seqno oldest = kMaxSeqno);
  // Removes `key` from the range that contains it.
  void TakeOut(std::string_view key);

 private:
  struct Range;
  using Ranges = std::vector<Range>;  // in key order, disjoint
  class StoredRanges;
  struct Part;
  using Parts = std::vector<std::shared_ptr<Part>>;  // in key order; the first begins with ""

  static std::size_t PartOf(const Parts& parts, std::string_view key);
  static Ranges::const_iterator FirstEndingAfter(const Ranges& ranges, std::string_view key);
  static void JoinLast(Ranges& ranges, Seqno oldest);
  void InsertInto(std::size_t part, Range range, Seqno oldest);
  void PublishRanges(std::size_t part, Ranges ranges);
  void PublishParts(Parts parts);

  const std::size_t part_ranges_max_;
  const std::size_t parts_max_;
  SharedAtomic<const Parts*> parts_;
  std::size_t size_ = 0;
};

}  // namespace beachdb
