#include "replication/observers/digest_subscription.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "replication/observers/digest_entry.h"
#include "replication/observers/digest_feed.h"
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

bool DigestSubscription::IsCurrent() const {
  if (source_sleeps_) return true;
  return heard_at_ && context_.Now() - *heard_at_ < DigestFeed::kHeartbeatNanos * 3 / 2;
}

void DigestSubscription::OnSourceSleep(NodeId from, const SourceSleep& notice) {
  if (from != source_ || notice.process != context_.process ||
      notice.subscription != request_.subscription)
    return;
  EndSleep();
  source_sleeps_ = notice.is_asleep && received_bytes_ > 0;
}

void DigestSubscription::EndSleep() {
  if (std::exchange(source_sleeps_, false)) heard_at_ = context_.Now();
}

void DigestSubscription::Restart() {
  EndSleep();
  ++request_.subscription;
  requested_at_.reset();
  received_bytes_ = 0;
}

void DigestSubscription::RestartAfterLoss() {
  if (!client_.forwarder().empty()) context_.service.NoteHazard("forward-meets-gap");
  Restart();
}

void DigestSubscription::SetSource(NodeId source) {
  if (std::exchange(source_, source) == source) return;
  if (!client_.forwarder().empty()) context_.service.NoteHazard("forward-meets-new-source");
  has_answer_ = false;
  Restart();
}

void DigestSubscription::OnLinkChange(NodeId node) {
  if (node == source_) RestartAfterLoss();
}

bool DigestSubscription::CheckWants() {
  using enum DigestWants::Progress;
  if (!wants_.Update(received_bytes_ > 0 ? kAnswered : kUnanswered)) return true;
  request_.wants_keys = wants_.wants_keys();
  Restart();
  return false;
}

std::optional<Observe> DigestSubscription::TakeRequest() {
  // A request is lost if the source's replica has not started yet.
  constexpr std::uint64_t kRetryNanos = 100 * kMillisecond;
  if (source_ == 0) return std::nullopt;
  const SharedState& shared = context_.shared;
  const std::uint64_t now = context_.Now();
  CheckWants();

  // One barrier is open at a time. The next one covers all requests that have arrived meanwhile.
  if (shared.barriers.HasPassed(request_.barrier)) request_.barrier = 0;
  const std::uint64_t barrier = shared.barriers.requested();
  const bool needs_barrier = request_.barrier == 0 && !shared.barriers.HasPassed(barrier);
  const std::uint64_t wanted_ms = shared.wanted_time_ms;
  const bool needs_time = wanted_ms > std::max<std::uint64_t>(shared.sequencer.applied_time_ms,
                                                              request_.wanted_time_ms);
  const std::uint64_t period = received_bytes_ == 0 ? kRetryNanos : DigestFeed::kHeartbeatNanos;
  if (requested_at_ && (source_sleeps_ || now - *requested_at_ < period) && !needs_barrier &&
      !needs_time && received_bytes_ - request_.received_bytes < DigestFeed::kWindowBytes / 4)
    return std::nullopt;

  EndSleep();
  if (position_) request_.index = position_->index;
  request_.received_bytes = received_bytes_;
  if (needs_barrier) request_.barrier = barrier;
  request_.wanted_time_ms = wanted_ms > shared.sequencer.applied_time_ms ? wanted_ms : 0;
  request_.filters = received_bytes_ == 0 ? std::optional(wants_.Filters()) : std::nullopt;
  requested_at_ = now;
  return request_;
}

bool DigestSubscription::OnDigest(NodeId from, const Digest& digest, std::size_t bytes) {
  if (from != source_ || digest.process != context_.process ||
      digest.subscription != request_.subscription || !CheckWants())
    return false;
  const bool follows = digest.after ? position_ && *digest.after == position_->index
                                    : !position_ || digest.index >= position_->index;
  if (!follows) {
    RestartAfterLoss();
    return false;
  }
  std::vector<Entry> entries;
  for (const Digest::Item& item : digest.entries) {
    Result<Entry> entry = DecodeReducedEntry(item.payload);
    if (!entry.ok()) {
      context_.logger.Warning("ignoring a digest from node " + IdText(from) + ": " +
                              entry.error().message());
      return false;
    }
    entries.push_back(*std::move(entry));
  }

  position_ = LogPosition{digest.index, digest.term};
  has_answer_ = true;
  heard_at_ = context_.Now();
  received_bytes_ += bytes;
  if (!digest.after) client_.OnGap(*position_);
  for (std::size_t i = 0; i < entries.size(); ++i) {
    client_.watches().OnApplied(digest.entries[i].term, entries[i]);
    client_.Announce(entries[i]);
  }
  Publish(digest);
  return true;
}

// As on a replica, a barrier passes only after the messages of its entries are delivered.
void DigestSubscription::Publish(const Digest& digest) {
  SharedState& shared = context_.shared;
  const std::uint64_t before_ms = shared.sequencer.applied_time_ms;
  shared.loop.time_offset_micros = digest.estimated_ms * 1000 - context_.TtlNow() / 1000;
  shared.loop.clock_lead_ms = static_cast<std::int64_t>(digest.clock_lead_ms);
  shared.sequencer.applied_time_ms = std::max(before_ms, digest.time_ms);
  const bool has_passed = digest.barrier != 0 && digest.barrier == request_.barrier &&
                          shared.barriers.Confirm(digest.barrier, 0);
  if (has_passed || shared.wanted_time_ms > before_ms) context_.callbacks.wake_readers();
}

}  // namespace beachdb::cluster
