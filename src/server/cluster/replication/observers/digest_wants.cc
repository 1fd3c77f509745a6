#include "replication/observers/digest_wants.h"

#include <utility>

#include "service/notify/tracking.h"

namespace beachdb::cluster {

bool DigestWants::Names::Follow(Progress progress) {
  if (used == latest) return false;
  if (progress == Progress::kUnanswered) return std::exchange(used, nullptr) != nullptr;
  used = latest;
  return true;
}

bool DigestWants::Update(Progress progress) {
  using enum service::Subscription::Kind;
  // Clients that use WATCH need keys only for moments, and must not restart the subscription often.
  constexpr std::uint64_t kUnneededKeysNanos = 10 * kSecond;
  const std::uint64_t now = context_.Now();
  if (client_.NeedsKeys()) keys_until_ = now + kUnneededKeysNanos;
  if (!client_.watches().empty()) all_keys_until_ = keys_until_;
  const bool wants_keys = now < keys_until_;
  bool has_changed = std::exchange(wants_keys_, wants_keys) != wants_keys;

  service::Service& service = context_.service;
  if (channels_.IsOutdated(now)) channels_.latest = service.channels.Wanted(kChannel, now);
  if (shard_channels_.IsOutdated(now))
    shard_channels_.latest = service.channels.Wanted(kShardChannel, now);
  if (now < all_keys_until_) {
    keys_.latest = nullptr;
  } else if (keys_.IsOutdated(now)) {
    keys_.latest = service.tracking->Wanted(now);
  }
  for (Names* const names : {&channels_, &shard_channels_, &keys_})
    has_changed = names->Follow(progress) || has_changed;
  return has_changed;
}

NameFilters DigestWants::Filters() const {
  return {channels_.Filter(), shard_channels_.Filter(), keys_.Filter()};
}

}  // namespace beachdb::cluster
