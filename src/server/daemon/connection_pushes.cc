// The part of Connection that sends data for which the client has not just asked: pub/sub messages,
// the invalidations of client-side caching, and the lines of MONITOR.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "daemon/connection.h"
#include "service/notify/client_tracking.h"
#include "service/notify/monitors.h"
#include "service/time_units.h"

namespace beachdb::server {

// A slow subscriber must not block publishers, so it is disconnected when its unsent messages
// exceed the limit that Window returns.
bool Connection::AcceptsPush() {
  if (rdb_) return false;  // A message would become part of the file.
  if (unsent() > Window()) Send();
  if (phase_ == Phase::kOpen && unsent() > Window()) DropSlowSubscriber();
  return phase_ == Phase::kOpen;
}

void Connection::DropSlowSubscriber() {
  service_.metrics.dropped_stalled.Add();
  service_.logger.Info("dropping " + stream_->peer() +
                       ", a subscriber whose unread messages exceed connection-window or its "
                       "share of client-memory");
  std::exchange(out_, {});
  Account();
  Drop();
}

void Connection::DeliverMessage(const service::Subscription& subscription,
                                const std::shared_ptr<const service::Message>& message) {
  using enum service::Subscription::Kind;
  // A message after a gap would tell the client that it has missed nothing.
  if (message_gaps_ != service_.message_gaps && !session_.subscriptions().empty()) return Drop();
  if (!session_.Wants(subscription, *message) || !AcceptsPush()) return;
  protocol::Reply reply(out_.tail(), session_.dialect);
  subscription.kind == kPattern
      ? reply.Push(4).Bytes("pmessage").Bytes(subscription.name)
      : reply.Push(3).Bytes(subscription.kind == kShardChannel ? "smessage" : "message");
  reply.Bytes(message->channel);
  if (message->text.size() <= service::Message::kCopiedBytesMax) {
    reply.Bytes(message->text);
  } else {
    reply.Raw("$" + std::to_string(message->text.size()) + "\r\n");
    out_.Share({message, &message->text});
    out_.tail() += "\r\n";
  }
  Account();
}

void Connection::DeliverInvalidations(const std::vector<std::string>& encoded) {
  if (session_.logged_in() && AcceptsPush()) WriteInvalidations(encoded);
}

void Connection::WriteInvalidations(const std::vector<std::string>& encoded) {
  const bool has_pushes = session_.dialect == protocol::Dialect::kResp3;
  if (!has_pushes && session_.subscriptions().empty()) return;
  for (const std::string& keys : encoded) {
    protocol::Reply reply(out_.tail(), session_.dialect);
    has_pushes ? reply.Push(2).Bytes("invalidate")
               : reply.Push(3).Bytes("message").Bytes(service::kInvalidationChannel);
    keys.empty() ? reply.Null() : reply.Raw(keys);
  }
  Account();
}

bool Connection::SendInvalidations() {
  // The client's own write should be answered before its invalidation, but a blocked or slow
  // command must not delay invalidations for longer than this.
  constexpr std::uint64_t kReplyWait = 20 * service::kMillisecond;
  service::ClientTracking& tracking = *session_.tracking;
  const std::uint64_t due = std::exchange(invalidations_due_, service::kForever);
  invalidations_need_space_ = false;
  if (!tracking.tracker()->has_pending()) return true;
  if (dispatcher_.reads_tracked_keys()) return true;
  if (dispatcher_.awaits_workers() && loop_.now < due) {
    invalidations_due_ = std::min(due, loop_.now + kReplyWait);
    return true;
  }
  // The queue of a client that reads slowly is bounded, so the invalidations can stay in it.
  const service::TrackingOptions& options = tracking.options();
  invalidations_need_space_ = options.redirect == 0 && unsent() >= Window();
  if (invalidations_need_space_) return true;
  if (loop_.invalidation_work >= service::kSliceWork) {
    if (has_pending()) invalidations_due_ = loop_.now;
    return false;
  }
  std::vector<std::string> encoded = tracking.Take(session_.user(), loop_.invalidation_work);
  if (encoded.empty()) return true;
  if (options.redirect == 0) {
    WriteInvalidations(encoded);
  } else if (!options.redirect_is_broken()) {
    service_.host.RedirectInvalidations(options.redirect, std::move(encoded));
  } else if (session_.dialect == protocol::Dialect::kResp3 && AcceptsPush()) {
    protocol::Reply(out_.tail(), session_.dialect)
        .Push(2)
        .Bytes("tracking-redir-broken")
        .Integer(static_cast<std::int64_t>(options.redirect));
  }
  return true;
}

bool Connection::SweepTracking() {
  // A node that has lost its cluster does not learn of writes, so the client must not trust its
  // cache. The client's next read then gets an error that sends it to another node.
  if (!service_.FollowsCluster())
    service_.tracking->InvalidateAllFor(*session_.tracking->tracker());
  return invalidations_due_ <= loop_.now;
}

void Connection::ForgetMessageGaps() {
  if (session_.subscriptions().empty()) message_gaps_ = service_.message_gaps;
}

bool Connection::MissesMessages() const {
  return !session_.subscriptions().empty() &&
         (message_gaps_ != service_.message_gaps || !service_.FollowsCluster());
}

void Connection::SendMonitorLines() {
  // A reload of the users, or AUTH, may have taken the right to monitor away.
  if (const service::User* const user = session_.user(); user == nullptr || !user->admin)
    return session_.SetMonitoring(false);
  std::optional<std::string> lines = service_.monitors->Take(id());
  if (!lines) return DropSlowSubscriber();
  if (!lines->empty() && AcceptsPush()) out_.Take(*lines);
}

}  // namespace beachdb::server
