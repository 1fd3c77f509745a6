#include "replication/archiving/log_slices.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "base/try.h"

namespace beachdb::cluster {

void LogSlices::Advance(const std::vector<SliceRequest>& requests) {
  for (const SliceRequest& request : requests) {
    // The loop is about to end, which cancels the request.
    if (context_.shared.failed) return;
    Result<LogSlice> slice = Read(request);
    if (!slice.ok()) return context_.Fail(slice.error());
    request.finish(*std::move(slice));
  }
}

Result<LogSlice> LogSlices::Read(const SliceRequest& request) {
  constexpr std::size_t kEntriesMax = 4096;
  constexpr std::size_t kBytesMax = 4u << 20;
  // Entries that have left the cache come from the disk.
  constexpr std::uint64_t kNanosMax = 2 * kMillisecond;

  RaftLog& log = group_.log();
  LogSlice slice{.base = log.base()};
  // The sequencer learns of an installed snapshot later than the log does.
  slice.applied_index =
      std::max<std::uint64_t>(context_.shared.sequencer.applied_index, slice.base.index);
  const std::uint64_t first =
      request.first == SliceRequest::kLatest ? slice.applied_index : request.first;
  if (first < slice.base.index) return slice;

  const std::uint64_t deadline = context_.Now() + kNanosMax;
  std::size_t bytes = 0;
  for (std::uint64_t index = std::max(first, slice.base.index + 1); index <= slice.applied_index;
       ++index) {
    ASSIGN_OR_RETURN(LogEntry entry, log.Read(index));
    // The caller knows the requested entry already, so a slice always goes beyond it.
    const bool is_new = index > first;
    bytes += is_new ? entry.payload->size() : 0;
    slice.entries.push_back(std::move(entry));
    const bool is_full = bytes >= kBytesMax || slice.entries.size() >= kEntriesMax;
    if (is_new && (is_full || context_.Now() >= deadline)) break;
  }
  return slice;
}

}  // namespace beachdb::cluster
