#include "service/write/merged_scan.h"

#include <iterator>
#include <utility>

namespace beachdb::service {

MergedScan::MergedScan(Iterator stored, WriteSet* writes, std::string_view from,
                       std::string_view to, ScanOrder order)
    : stored_(std::move(stored)),
      writes_(writes),
      from_(from),
      to_(to),
      forward_(order == ScanOrder::kForward) {
  forward_ ? stored_.SeekToFirst() : stored_.SeekToLast();
  for (WriteSet* set = writes; set != nullptr; set = set->below) {
    const WriteSet::OrderedKeys& keys = set->PutKeys();
    Pending pending{&keys, keys.lower_bound(forward_ ? from : to)};
    if (!forward_) pending.at = pending.at == keys.begin() ? keys.end() : std::prev(pending.at);
    Load(pending);
    if (!pending.key.empty()) pending_.push_back(pending);
  }
}

void MergedScan::Load(Pending& pending) const {
  const bool is_inside =
      pending.at != pending.keys->end() && (forward_ ? *pending.at < to_ : *pending.at >= from_);
  pending.key = is_inside ? *pending.at : std::string_view();
}

void MergedScan::LeaveCurrentKey() {
  for (Pending& pending : pending_) {
    if (pending.key.empty() || pending.key != record_.key) continue;
    if (forward_) {
      ++pending.at;
    } else {
      pending.at =
          pending.at == pending.keys->begin() ? pending.keys->end() : std::prev(pending.at);
    }
    Load(pending);
  }
  if (!is_stored_) return;
  if (skip_to_.empty()) return forward_ ? stored_.Next() : stored_.Prev();
  if (forward_) return stored_.Seek(skip_to_);
  stored_.SeekForPrev(skip_to_);
  if (stored_.Valid() && stored_.key() == skip_to_) stored_.Prev();
}

bool MergedScan::Next() {
  LeaveCurrentKey();
  is_stored_ = stored_.Valid();
  if (!is_stored_ && !stored_.status().ok()) return false;
  std::string_view key = is_stored_ ? stored_.key() : std::string_view();
  for (const Pending& pending : pending_) {
    if (pending.key.empty()) continue;
    if (!key.empty() && (forward_ ? pending.key >= key : pending.key <= key)) continue;
    key = pending.key;
    is_stored_ = false;
  }
  if (key.empty()) return false;

  const Change* const change = writes_ != nullptr ? writes_->Find(key) : nullptr;
  exists_ = change != nullptr ? change->what == Change::What::kPut : is_stored_;
  skip_to_ = {};
  record_ = {key, {}};
  if (exists_) {
    record_ = change != nullptr
                  ? types::Record{key, change->value, change->expires_at_ms, change->is_metadata}
                  : types::Record{key, stored_.value(), stored_.expires_at_ms(), stored_.marked()};
  } else if (change != nullptr && change->what == Change::What::kDeleteRange) {
    skip_to_ = forward_ ? change->value : change->key;
  }
  return true;
}

}  // namespace beachdb::service
