#include "service/notify/wanted_names.h"

namespace beachdb::service {

bool WantedNames::AddName(std::string_view name) {
  if (snapshot_ == nullptr || filter_.Matches(name)) return false;
  filter_.AddName(name);
  return snapshot_->valid_until.exchange(0) != 0;
}

bool WantedNames::AddPrefix(std::string_view prefix) {
  if (snapshot_ == nullptr || filter_.MatchesPrefix(prefix)) return false;
  filter_.AddPrefix(prefix);
  return snapshot_->valid_until.exchange(0) != 0;
}

std::shared_ptr<const WantedNames::Snapshot> WantedNames::Get(
    std::uint64_t now, const std::function<cluster::NameFilter()>& build) {
  if (snapshot_ != nullptr && now < snapshot_->valid_until) return snapshot_;
  if (now >= period_ends_at_) {
    period_ends_at_ = now + kPeriodNanos;
    changes_ = 0;
    filter_ = build();
  } else if (++changes_ > kChangesMax) {
    filter_ = cluster::NameFilter::Everything();
  }
  if (snapshot_ == nullptr || snapshot_->filter != filter_) {
    // Another thread may have read the clock earlier, and must not rely on the old snapshot.
    if (snapshot_ != nullptr) snapshot_->valid_until = 0;
    snapshot_ = std::make_shared<Snapshot>();
    snapshot_->filter = filter_;
  }
  snapshot_->valid_until = period_ends_at_;
  return snapshot_;
}

}  // namespace beachdb::service
