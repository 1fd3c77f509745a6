// Writes the output of a flush or a compaction. Large values go to value tables, and the tables of
// the level receive references to them. All other entries, including existing references, go to the
// tables of the level unchanged. OutputContext::separation says which values are large.
//
// Thread safety: not thread-safe.
// Lifetime and errors: the same as for TableWriter.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "beachdb/result.h"
#include "compaction/table_writer.h"
#include "compaction/value_writer.h"
#include "kv/iterator.h"
#include "kv/reference.h"

namespace beachdb {

// Returns true if the entry is a put whose value is worth moving to a value table.
bool IsSeparable(const Separation& separation, std::string_view user_key, std::uint64_t trailer,
                 std::string_view stored);

// Returns true if `entries` has more large values than a job leaves in the tree. A job that can
// read its input twice cheaply may then set Separation::inline_bytes to 0.
template <EntryStream Entries>
bool HasManyLargeValues(const Separation& separation, Entries& entries) {
  std::uint64_t bytes = 0;
  for (entries.SeekToFirst(); entries.Valid() && bytes <= separation.inline_bytes; entries.Next()) {
    if (IsSeparable(separation, entries.user_key(), entries.trailer(), entries.value())) {
      bytes += entries.value().size();
    }
  }
  return bytes > separation.inline_bytes;
}

class SeparatingWriter {
 public:
  SeparatingWriter(OutputContext& output, const TableOptions& options, const TableJob& job,
                   TableCuts cuts)
      : separation_(output.separation),
        keys_(output, options, job, std::move(cuts)),
        values_(output, job) {}

  // These two functions work like those of TableWriter.
  void SetRanges(std::vector<RangeTombstone> ranges, std::string reach = {}) {
    keys_.SetRanges(std::move(ranges), std::move(reach));
  }
  Status Add(std::string_view user_key, std::uint64_t trailer, std::string_view stored, bool warm) {
    if (stored.size() >= separation_.value_bytes_min || IsReference(TrailerKind(trailer)))
        [[unlikely]] {
      return AddLarge(user_key, trailer, stored, warm);
    }
    return keys_.Add(user_key, trailer, stored, warm);
  }

  // Finishes and syncs all tables, and stores them and their size in `result`.
  Status Finish(JobResult& result);

  // Returns the existing references that were passed to Add.
  ReferenceCounts references_kept() const { return references_kept_.counts(); }

 private:
  Status AddLarge(std::string_view user_key, std::uint64_t trailer, std::string_view stored,
                  bool warm);

  const Separation separation_;
  TableWriter keys_;
  ValueWriter values_;
  std::uint64_t large_bytes_ = 0;  // the size of all large values so far
  ReferenceTally references_kept_;
  std::string encoded_;
};

}  // namespace beachdb
