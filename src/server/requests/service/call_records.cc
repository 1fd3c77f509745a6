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

// Passes `skips` records of a StoredScan or a MergedScan, and then visits the others. Returns false
// if the visitor has stopped.
template <typename Scan>
Result<bool> VisitScanned(Call& call, Scan& scan, std::uint64_t& skips,
                          const types::RecordVisitor& visit, std::uint64_t& steps) {
  for (; scan.Next(); ++steps) {
    const types::Record& record = scan.record();
    RETURN_IF_ERROR(call.Spend(kEntryWork + record.key.size() + record.value.size()));
    if (!scan.exists() || (record.expires_at_ms != 0 && call.HasExpired(record.expires_at_ms)))
      continue;
    if (skips == 0) {
      ASSIGN_OR_RETURN(const bool wants_more, visit(record));
      if (!wants_more) return false;
      continue;
    }
    const std::uint64_t further = scan.Skip(skips - 1);
    RETURN_IF_ERROR(call.Spend(further * kEntryWork));
    skips -= 1 + further;
    steps += further;
  }
  return true;
}

}  // namespace

bool IsLimitedElement(const types::Record& record) {
  constexpr std::size_t kInlineSizeMax = 32u << 10;
  return record.value.size() > kInlineSizeMax && !record.key.starts_with(types::kLastIndexKey) &&
         !(record.key.starts_with(types::kBodyPrefix) &&
           record.key[types::kPartPrefixSize - 1] == static_cast<char>(types::Part::kTreeNodes));
}

bool CallRecords::may_use_pages() const {
  return call_.in_turn() || evaluator_.snapshot() != nullptr;
}

PrefetchedPages::Place CallRecords::FindPage(std::string_view key) {
  if (!ResidentPages::MayHold(key) || !may_use_pages()) return {};
  PrefetchedPages::Place place = evaluator_.prefetched_pages_.Take(key, evaluator_.snapshot());
  if (place.page != nullptr) return place;
  ResidentPages* const pages = ResidentPages::Of(*call_.db());
  if (pages == nullptr) return {};
  return {pages->Find(PagePosition(key), evaluator_.snapshot(), page_loads_left_)};
}

Result<bool> CallRecords::Get(std::string_view key, std::string& value) {
  if (key.size() > kMaxKeySize) return false;
  RETURN_IF_ERROR(Spend(kEntryWork));
  const Change* const change = evaluator_.FindPending(key);
  const PrefetchedPages::Place place = change == nullptr ? FindPage(key) : PrefetchedPages::Place();
  Found found;
  if (change != nullptr) {
    found = evaluator_.ValueOf(*change);
  } else if (place.page != nullptr) {
    // The limits of a command must not depend on the contents of a cache.
    RETURN_IF_ERROR(Spend(Evaluator::kStoredLookupWork));
    if (const auto bytes = place.page->Get(key, place.record)) found = Value{*bytes};
  } else {
    ASSIGN_OR_RETURN(found, evaluator_.ReadStored(key, types::ScanValues::kRead));
  }
  if (!found) return false;
  RETURN_IF_ERROR(Spend(found->bytes.size()));
  if (found->bytes.size() > std::max(value.capacity(), Budget::kSmall))
    RETURN_IF_ERROR(Hold(found->bytes.size()));
  value.assign(found->bytes);
  return true;
}

void CallRecords::Prefetch(std::span<const std::string_view> keys) {
  static_assert(kPrefetchMax <= PageList::kPrefetchMax);
  if (ResidentPages* const pages = ResidentPages::Of(*call_.db()); pages && may_use_pages())
    pages->Prefetch(keys, evaluator_.snapshot(), evaluator_.prefetched_pages_);
}

Status CallRecords::ScanWith(types::ScanValues values, std::string_view from, std::string_view to,
                             ScanOrder order, std::uint64_t& skips,
                             const types::RecordVisitor& visit) {
  if (from >= to) return OkStatus();
  RETURN_IF_ERROR(Spend(kSeekWork));
  StoredScan stored(*call_.db(),
                    {from, to, order, values, evaluator_.snapshot(), evaluator_.AvoidsDisk(),
                     may_use_pages() ? &page_loads_left_ : nullptr});
  std::optional<MergedScan> merged;
  if (call_.in_turn()) merged.emplace(stored, call_.writes(), from, to);
  std::uint64_t steps = 0;
  const Result<bool> has_ended = merged && !merged->is_needless()
                                     ? VisitScanned(call_, *merged, skips, visit, steps)
                                     : VisitScanned(call_, stored, skips, visit, steps);
  call_.work() += stored.dead_entries() * kSkipWork;
  if (!has_ended.ok()) return has_ended.error();
  if (!*has_ended) return OkStatus();
  Status status = stored.status();
  call_.shard().health.NoteRead(status);
  if (status.ok() || status.error().code() != Code::kBusy || !evaluator_.AvoidsDisk())
    return status;
  return evaluator_.NoteMiss({std::string(from), std::string(to), order, steps + 1, values});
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
