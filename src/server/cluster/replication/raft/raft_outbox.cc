#include "replication/raft/raft_outbox.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "replication/messages.h"

namespace beachdb::cluster {
namespace {

using enum RaftMessage::Type;

// No entries are added to a link that has this many bytes queued.
constexpr std::size_t kLinkQueueBytesMax = 4u << 20;

// The message that completes a transfer of leadership must not overtake any entries.
bool IsBulk(const RaftMessage& message) {
  return message.type == kAppend || message.type == kTimeoutNow;
}

}  // namespace

RaftOutbox::Follower& RaftOutbox::FollowerIn(NodeId node, std::uint64_t term) {
  Follower& follower = followers_[node];
  if (follower.term != term) follower = {term};
  return follower;
}

void RaftOutbox::Send(RaftMessage message) {
  if (!links_.IsLinked(message.to)) return;
  if (message.type == kHeartbeat) {
    std::uint64_t& told = FollowerIn(message.to, message.term).told_commit;
    told = std::max(told, message.commit);
  }
  if (!IsBulk(message)) return Transmit(message);
  Follower& follower = FollowerIn(message.to, message.term);
  if (!message.entries.empty()) OmitSentEntries(follower, message);
  // An empty append only asks where the follower is, which the waiting ones will find out too.
  if (message.type == kAppend && message.entries.empty() && !follower.waiting.empty()) return;
  follower.waiting.push_back(std::move(message));
  SendWaitingTo(follower);
}

void RaftOutbox::OmitSentEntries(Follower& follower, RaftMessage& append) {
  std::vector<EntryOutline>& entries = append.entries;
  if (append.index < follower.sent_after || append.index > follower.sent_through)
    follower.sent_after = follower.sent_through = append.index;
  const auto sent = static_cast<std::ptrdiff_t>(
      std::min<std::uint64_t>(follower.sent_through - append.index, entries.size()));
  follower.sent_through = std::max(follower.sent_through, entries.back().index);
  if (sent == 0) return;
  const EntryOutline& last_sent = *(entries.begin() + sent - 1);
  append.index = last_sent.index;
  append.log_term = last_sent.term;
  entries.erase(entries.begin(), entries.begin() + sent);
}

void RaftOutbox::SendWaiting() {
  for (auto& [node, follower] : followers_) SendWaitingTo(follower);
}

void RaftOutbox::SendWaitingTo(Follower& follower) {
  for (; !follower.waiting.empty(); follower.waiting.pop_front()) {
    const RaftMessage& message = follower.waiting.front();
    if (!message.entries.empty() && links_.Queued(message.to) >= kLinkQueueBytesMax) return;
    Transmit(message);
    follower.told_commit = std::max(
        follower.told_commit, std::min(message.commit, message.index + message.entries.size()));
  }
}

void RaftOutbox::Transmit(const RaftMessage& message) {
  PeerMessage wrapped;
  auto& frame = wrapped.emplace<RaftFrame>(RaftFrame{message});
  std::vector<Payload> payloads;
  for (const EntryOutline& outline : message.entries) {
    // The log may have changed while the message was held back.
    if (outline.index <= log_.base().index || log_.TermAt(outline.index) != outline.term) return;
    const Result<LogEntry> entry = log_.Read(outline.index);
    if (!entry.ok()) return context_.Fail(entry.error());
    frame.entries.push_back({entry->term, entry->kind, *payloads.emplace_back(entry->payload)});
  }
  links_.Send(message.to,
              IsBulk(message) ? GroupLinks::Priority::kBulk : GroupLinks::Priority::kUrgent,
              EncodeMessage(wrapped));
}

void RaftOutbox::AnnounceCommit(NodeId to, std::uint64_t term, std::uint64_t index) {
  if (links_.IdentityOf(to) == nullptr) return;
  std::uint64_t& told = FollowerIn(to, term).told_commit;
  if (told >= index) return;
  told = index;
  links_.Send(to, GroupLinks::Priority::kUrgent, EncodeMessage(CommitNotice{term, index}));
}

}  // namespace beachdb::cluster
