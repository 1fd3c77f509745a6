#include "replication/subscriber_exchange.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "service/notify/tracking.h"

namespace beachdb::cluster {
namespace {

constexpr std::size_t kCountsPerReport = 512;

}  // namespace

SubscriberExchange::~SubscriberExchange() {
  channels_.ReportChanges(nullptr);
  for (const auto& [node, receiver] : receivers_) context_.service.remote_subscribers.Forget(node);
}

void SubscriberExchange::OnHealthReport(NodeId from) {
  if (receivers_.contains(from) ||
      std::min(context_.version, peers_.VersionOf(from)) < SubscriberReport::kVersion)
    return;
  if (receivers_.empty())
    channels_.ReportChanges([&inbox = context_.shared.loop_inbox] { inbox.Notify(); });
  SendNextPiece(from, receivers_[from] = {.confirmed_change = reported_change_});
}

void SubscriberExchange::OnLinkChange(NodeId node) {
  context_.service.remote_subscribers.Forget(node);
  receivers_.erase(node);
  if (receivers_.empty()) channels_.ReportChanges(nullptr);
  OnExpiries({.is_incomplete = true});  // The node's latest report may be lost.
}

void SubscriberExchange::OnExpiries(const service::ReadExpiries& expiries) {
  service::Tracking& tracking = *context_.service.tracking;
  if (!tracking.has_prefixes()) return;
  if (expiries.is_incomplete) return tracking.InvalidateAll();
  for (const auto& [key, expires_at_ms] : expiries.keys)
    tracking.NoteExpiryUnderPrefixes(key, expires_at_ms);
}

void SubscriberExchange::SendExpiries() {
  for (const auto& [node, receiver] : receivers_) {
    service::ReadExpiries expiries = context_.service.remote_subscribers.TakeExpiries(node);
    if (!expiries.keys.empty())
      transport_.Send(node, Transport::Priority::kBulk, EncodeMessage(std::move(expiries)));
  }
}

// Each reply asks for one more piece, so that many subscriptions do not fill the link.
void SubscriberExchange::SendNextPiece(NodeId node, Receiver& receiver) {
  if (!receiver.unsent_from) return;
  SubscriberReport report{reported_change_,
                          channels_.CountsFrom(*receiver.unsent_from, kCountsPerReport)};
  receiver.unsent_from.reset();
  if (report.counts.empty()) return;
  if (report.counts.size() == kCountsPerReport)
    receiver.unsent_from = report.counts.back().subscription;
  transport_.Send(node, Transport::Priority::kBulk, EncodeMessage(std::move(report)));
}

void SubscriberExchange::OnReport(NodeId from, const SubscriberReport& report) {
  context_.service.remote_subscribers.Update(from, report.counts);
  transport_.Send(from, Transport::Priority::kUrgent,
                  EncodeMessage(SubscriberReply{report.change}));
}

void SubscriberExchange::OnReply(NodeId from, const SubscriberReply& reply) {
  const auto found = receivers_.find(from);
  if (found == receivers_.end()) return;
  found->second.confirmed_change = reply.change;
  SendNextPiece(from, found->second);
}

void SubscriberExchange::ReportChanges() {
  SubscriberReport report;
  for (service::Channels::Change& change : channels_.TakeChanges(kCountsPerReport)) {
    if (!waiters_.empty() && waiters_.back().connection == change.connection) waiters_.pop_back();
    waiters_.push_back({change.number, change.connection});
    report.change = reported_change_ = change.number;
    report.counts.push_back(std::move(change.count));
  }
  if (report.counts.empty()) return;
  const std::string bytes = EncodeMessage(std::move(report));
  for (const auto& [node, receiver] : receivers_)
    transport_.Send(node, Transport::Priority::kBulk, bytes);
}

void SubscriberExchange::Advance() {
  ReportChanges();
  if (waiters_.empty()) return;
  std::uint64_t confirmed = reported_change_;
  for (const auto& [node, receiver] : receivers_) {
    if (peers_.IsLive(node)) confirmed = std::min(confirmed, receiver.confirmed_change);
  }
  if (confirmed > channels_.confirmed_change) channels_.confirmed_change = confirmed;
  for (; !waiters_.empty() && waiters_.front().change <= confirmed; waiters_.pop_front())
    context_.service.host.WakeConnection(waiters_.front().connection);
}

}  // namespace beachdb::cluster
