#include "search/query/row_reader.h"

#include <algorithm>

#include "base/try.h"
#include "types/body_keys.h"

namespace beachdb::search {
namespace {

// A lookup costs more than this many steps of a scan, and a scan pays off from this many rows on.
constexpr std::uint64_t kStepsPerRowLookup = 4;
constexpr std::uint64_t kRowsAheadMin = 16;

}  // namespace

Result<std::optional<std::string_view>> RowReader::Read(types::Records& records,
                                                        const IndexKeys& keys, DocumentId id) {
  if (id < latest_) passed_ = 0;
  if (id <= latest_ || id - first_of_run_ > kStepsPerRowLookup * run_calls_) {
    first_of_run_ = id;
    run_calls_ = 0;
  }
  latest_ = id;
  ++run_calls_;
  while (passed_ < ahead_.size() && ahead_[passed_].id < id) ++passed_;
  if (passed_ == ahead_.size() && run_calls_ > kRowsAheadMin)
    RETURN_IF_ERROR(ReadAhead(records, keys, id));
  if (passed_ < ahead_.size() && ahead_[passed_].id == id) {
    const RowAhead& row = ahead_[passed_];
    return std::optional(std::string_view(bytes_ahead_).substr(row.offset, row.size));
  }
  ASSIGN_OR_RETURN(const bool exists, records.Get(keys.Row(id), looked_up_));
  return exists ? std::optional<std::string_view>(looked_up_) : std::nullopt;
}

// The scan covers no more IDs than the run has so far, so a query that stops soon wastes little.
Status RowReader::ReadAhead(types::Records& records, const IndexKeys& keys, DocumentId from) {
  constexpr std::uint64_t kIdsMax = 256;
  constexpr std::size_t kBytesMax = 16u << 10;
  ahead_.clear();
  bytes_ahead_.clear();
  passed_ = 0;
  const std::string first = keys.Row(from);
  const auto keep = [&](const types::Record& row) -> Result<bool> {
    if (row.key.size() != first.size() || bytes_ahead_.size() + row.value.size() > kBytesMax)
      return false;
    const DocumentId id = types::ReadBigEndian(row.key.substr(first.size() - sizeof id));
    ahead_.push_back({id, bytes_ahead_.size(), row.value.size()});
    bytes_ahead_ += row.value;
    return true;
  };
  const DocumentId end = from + std::min({from - first_of_run_, kIdsMax, UINT64_MAX - from});
  RETURN_IF_ERROR(records.Scan(first, keys.Row(end), ScanOrder::kForward, keep));
  if (ahead_.size() < kRowsAheadMin) run_calls_ = 0;
  return OkStatus();
}

}  // namespace beachdb::search
