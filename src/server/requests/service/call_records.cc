#include "service/call_records.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/snapshot_bodies.h"
#include "service/write/merged_scan.h"

namespace beachdb::service {
namespace {

// Counts the deleted records that a scan has passed, when the scan ends.
class SkippedWork {
 public:
  SkippedWork(Call& call, const Iterator& stored) : call_(call), stored_(stored) {}
  SkippedWork(const SkippedWork&) = delete;
  SkippedWork& operator=(const SkippedWork&) = delete;
  ~SkippedWork() { call_.work() += stored_.skipped_entries() * kSkipWork; }

 private:
  Call& call_;
  const Iterator& stored_;
};

// Returns whether the range lies within the bodies or within the indexes, whose records have no TTL
// and no mark.
bool HoldsOnlyPlainRecords(std::string_view from, std::string_view to) {
  return (from.starts_with(types::kBodyPrefix) && to.starts_with(types::kBodyPrefix)) ||
         (from > types::kLastIndexKey && to <= types::kIndexesEnd);
}

}  // namespace

bool IsLimitedElement(const types::Record& record) {
  constexpr std::size_t kInlineSizeMax = 32u << 10;
  return record.value.size() > kInlineSizeMax && !record.key.starts_with(types::kLastIndexKey) &&
         !(record.key.starts_with(types::kBodyPrefix) &&
           record.key[types::kPartPrefixSize - 1] == static_cast<char>(types::Part::kTreeNodes));
}

Result<bool> CallRecords::Get(std::string_view key, std::string& value) {
  if (key.size() > kMaxKeySize) return false;
  ASSIGN_OR_RETURN(const Found found, evaluator_.ReadRecord(key));
  if (!found) return false;
  RETURN_IF_ERROR(Spend(found->bytes.size()));
  if (found->bytes.size() > std::max(value.capacity(), Budget::kSmall))
    RETURN_IF_ERROR(Hold(found->bytes.size()));
  value.assign(found->bytes);
  return true;
}

Status CallRecords::ScanWith(types::ScanValues values, std::string_view from, std::string_view to,
                             ScanOrder order, const types::RecordVisitor& visit) {
  if (from >= to) return OkStatus();
  RETURN_IF_ERROR(Spend(kSeekWork));
  const ScanOptions options{.snapshot = evaluator_.snapshot(), .lower = from, .upper = to};
  Iterator stored = evaluator_.AvoidsDisk() ? call_.db()->NewMemoryOnlyIterator(options)
                                            : call_.db()->NewIterator(options);
  if (values == types::ScanValues::kSkip) stored.SkipValues();
  std::uint64_t steps = 0;
  Status status;
  if (!call_.in_turn() && HoldsOnlyPlainRecords(from, to)) {
    const SkippedWork skipped(call_, stored);
    RETURN_IF_ERROR(ScanStored(stored, order, visit, steps));
    status = stored.status();
  } else {
    MergedScan scan(std::move(stored), evaluator_.place_.writes, from, to, order);
    const SkippedWork skipped(call_, scan.stored());
    for (; scan.Next(); ++steps) {
      const types::Record& record = scan.record();
      RETURN_IF_ERROR(Spend(kEntryWork + record.key.size() + record.value.size()));
      if (!scan.exists() || call_.HasExpired(record.expires_at_ms)) continue;
      ASSIGN_OR_RETURN(const bool wants_more, visit(record));
      if (!wants_more) return OkStatus();
    }
    status = scan.status();
  }
  call_.shard().health.NoteRead(status);
  if (status.ok() || status.error().code() != Code::kBusy || !evaluator_.AvoidsDisk())
    return status;
  return evaluator_.NoteMiss({std::string(from), std::string(to), order, steps + 1, values});
}

Status CallRecords::ScanStored(Iterator& at, ScanOrder order, const types::RecordVisitor& visit,
                               std::uint64_t& steps) {
  const bool forward = order == ScanOrder::kForward;
  for (forward ? at.SeekToFirst() : at.SeekToLast(); at.Valid(); forward ? at.Next() : at.Prev()) {
    const types::Record record{at.key(), at.value()};
    RETURN_IF_ERROR(Spend(kEntryWork + record.key.size() + record.value.size()));
    ASSIGN_OR_RETURN(const bool wants_more, visit(record));
    if (!wants_more) break;
    ++steps;
  }
  return OkStatus();
}

Status CallRecords::Put(const types::Record& record) {
  if (record.key.size() > kMaxKeySize) {
    return call_.AsLimit(InvalidArgument(
        fmt::format("a field, member or name is too long: shorten it by at least {} bytes",
                    record.key.size() - kMaxKeySize)));
  }
  if (!record.is_metadata && !IsLimitedElement(record))
    return call_.Write({Change::What::kPut, record.key, record.value});
  return call_.Put(record.key, {record.value, record.expires_at_ms, record.is_metadata});
}

Status CallRecords::Delete(std::string_view key) {
  return key.size() > kMaxKeySize ? OkStatus() : call_.Delete(key);
}

Status CallRecords::DeleteRange(std::string_view from, std::string_view to) {
  if (from >= to) return OkStatus();
  if (from.size() > kMaxKeySize || to.size() > kMaxKeySize)
    return call_.AsLimit(InvalidArgument("a range bound is longer than the maximum key size"));
  return call_.Write({Change::What::kDeleteRange, from, to});
}

Status CallRecords::Spend(std::uint64_t units) { return call_.Spend(units); }

// The charge grows in steps, because each change of it writes to counters that all threads share.
Status CallRecords::Hold(std::size_t bytes) {
  held_bytes_ += bytes;
  if (held_bytes_ <= (charge_ ? charge_->bytes() : 0) + Budget::kSmall) return OkStatus();
  if (!charge_) charge_.emplace(call_.service.memory, call_.pipeline.charge().owner());
  return call_.Grow(*charge_, held_bytes_ - charge_->bytes());
}

std::vector<std::string>* CallRecords::PopCandidates(std::uint64_t id) {
  if (std::exchange(evaluator_.pop_candidates_of_, id) != id) evaluator_.pop_candidates_.clear();
  return &evaluator_.pop_candidates_;
}

types::BodyCache* CallRecords::body_cache() {
  if (call_.in_turn()) return &call_.writes().body_cache();
  SnapshotBodies* const bodies = evaluator_.place_.bodies;
  return bodies != nullptr && is_snapshot() ? &bodies->Of(call_.db(), *evaluator_.snapshot())
                                            : nullptr;
}

bool CallRecords::is_snapshot() const {
  return !call_.in_turn() && evaluator_.snapshot() != nullptr;
}

Random& CallRecords::random() { return evaluator_.random(); }

types::InlineLimits CallRecords::inline_limits() const {
  return {call_.service.settings.inline_elements, call_.service.settings.inline_size};
}

}  // namespace beachdb::service
