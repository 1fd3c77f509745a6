#include "search/query/context.h"

#include "base/try.h"

namespace beachdb::search {

void QueryContext::Enter(TimeSlice& slice) {
  slice_ = &slice;
  records_ = &slice.store().records();
}

void QueryContext::Leave() {
  document_.Forget();
  slice_ = nullptr;
  records_ = nullptr;
}

// The retained memory changes in steps, because each change writes to shared counters.
Status QueryContext::Hold(std::size_t bytes) {
  constexpr std::size_t kStepBytes = 16u << 10;
  held_bytes_ += bytes;
  if (held_bytes_ <= retained_bytes_ + kStepBytes) return OkStatus();
  RETURN_IF_ERROR(slice_->Retain(held_bytes_));
  retained_bytes_ = held_bytes_;
  return OkStatus();
}

Document& QueryContext::Read(DocumentId id, Account& account) {
  document_.MoveTo(id, account);
  return document_;
}

Status QueryContext::Insert(IdSet& set, DocumentId id) {
  constexpr std::uint64_t kInsertWork = 64;
  RETURN_IF_ERROR(Spend(kInsertWork));
  return Hold(set.Insert(id));
}

Result<bool> QueryContext::ReadState() {
  const IndexKeys& keys = index_.keys;
  if (!counters_) {
    ASSIGN_OR_RETURN(counters_, Counters::Read(records(), keys));
    masking_ = &AddPhase("Expiry");
    next_due_ = counters_->due_from();
  }
  const std::uint64_t now_ms = store().now_ms();
  if (next_due_.at_ms > now_ms) return true;
  bool is_complete = true;
  const auto mask = [&](const types::Record& record) -> Result<bool> {
    ASSIGN_OR_RETURN(next_due_, keys.DueOf(record.key));
    ++masking_->records;
    if (store().HasExpired(next_due_.at_ms))
      RETURN_IF_ERROR(Insert(expired_[next_due_.field], next_due_.document));
    is_complete = !ShouldYield();
    return is_complete;
  };
  // A later slice continues after the last record that was read.
  const std::string from = keys.DueKey(next_due_) + std::string(masking_->records != 0 ? 1 : 0, 0);
  ++masking_->seeks;
  RETURN_IF_ERROR(records().Scan(from, keys.DueKey({now_ms + 1, 0, 0}), ScanOrder::kForward, mask));
  return is_complete;
}

const IdSet& QueryContext::expired(FieldNumber field) const {
  static const IdSet kNone;
  const auto found = expired_.find(field);
  return found != expired_.end() ? found->second : kNone;
}

}  // namespace beachdb::search
