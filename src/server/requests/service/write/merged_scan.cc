#include "service/write/merged_scan.h"

#include <iterator>
#include <utility>

namespace beachdb::service {

MergedScan::MergedScan(StoredScan& stored, WriteSet& writes, std::string_view from,
                       std::string_view to)
    : stored_(stored),
      writes_(writes),
      from_(from),
      to_(to),
      forward_(stored.is_forward()),
      asks_for_each_key_(!stored.is_within_part()) {
  for (WriteSet* set = &writes; set != nullptr; set = set->below) {
    const WriteSet::OrderedKeys& keys =
        stored.is_within_part() ? set->ChangedKeysOfPart(from) : set->ChangedKeys();
    asks_for_each_key_ = asks_for_each_key_ || set->DeletesRangeIn(from, to);
    Pending pending{&keys, keys.lower_bound(forward_ ? from : to)};
    if (!forward_) pending.at = pending.at == keys.begin() ? keys.end() : std::prev(pending.at);
    Load(pending);
    if (!pending.key.empty()) pending_.push_back(pending);
  }
  LeavePendingKey();
}

void MergedScan::Load(Pending& pending) const {
  const bool is_inside =
      pending.at != pending.keys->end() && (forward_ ? *pending.at < to_ : *pending.at >= from_);
  pending.key = is_inside ? *pending.at : std::string_view();
}

void MergedScan::LeavePendingKey() {
  const std::string_view left = std::exchange(next_pending_, {});
  for (Pending& pending : pending_) {
    if (!pending.key.empty() && pending.key == left) {
      if (forward_) {
        ++pending.at;
      } else {
        pending.at =
            pending.at == pending.keys->begin() ? pending.keys->end() : std::prev(pending.at);
      }
      Load(pending);
    }
    if (!pending.key.empty() &&
        (next_pending_.empty() || (pending.key < next_pending_) == forward_))
      next_pending_ = pending.key;
  }
}

bool MergedScan::Next() {
  if (is_pending_) LeavePendingKey();
  if (is_stored_) {
    if (!skip_to_.empty()) stored_.SkipRange(skip_to_);
    has_stored_ = stored_.Next();
  }
  if (!has_stored_ && (next_pending_.empty() || !stored_.status().ok())) return false;
  int order = has_stored_ ? 1 : -1;  // of the pending key, compared with the stored one
  if (has_stored_ && !next_pending_.empty()) {
    const std::string_view stored_key = stored_.record().key;
    order = forward_ ? next_pending_.compare(stored_key) : stored_key.compare(next_pending_);
  }
  is_pending_ = order <= 0;
  is_stored_ = order >= 0;
  record_ = is_stored_ ? stored_.record() : types::Record{next_pending_, {}};
  exists_ = is_stored_;
  skip_to_ = {};

  const Change* const change =
      is_pending_ || asks_for_each_key_ ? writes_.Find(record_.key) : nullptr;
  if (change == nullptr) return true;
  exists_ = change->what == Change::What::kPut;
  record_ = {record_.key, {}};
  if (exists_) record_ = {record_.key, change->value, change->expires_at_ms, change->is_metadata};
  if (change->what == Change::What::kDeleteRange) skip_to_ = forward_ ? change->value : change->key;
  return true;
}

std::uint64_t MergedScan::Skip(std::uint64_t most) {
  if (is_pending_ || asks_for_each_key_) return 0;
  const std::uint64_t skipped = stored_.Skip(most, next_pending_);
  record_ = stored_.record();
  return skipped;
}

}  // namespace beachdb::service
