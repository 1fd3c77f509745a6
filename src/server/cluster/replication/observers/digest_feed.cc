#include "replication/observers/digest_feed.h"

#include <string>
#include <utility>

#include "base/try.h"

namespace beachdb::cluster {
namespace {

Result<Entry> ContentOf(const LogEntry& entry) {
  return entry.kind == EntryKind::kData ? DecodeEntry(*entry.payload) : Entry();
}

}  // namespace

DigestFeed::DigestFeed(const NodeContext& context, RaftLog& log)
    : context_(context), log_(log), history_{log.base().index} {}

void DigestFeed::OnObserve(NodeId from, const Observe& request) {
  const auto [found, is_new] = subscribers_.try_emplace(from);
  Subscriber& subscriber = found->second;
  if (is_new || subscriber.request.process != request.process ||
      subscriber.request.subscription != request.subscription) {
    subscriber = {.request = {}, .names = request.filters, .sent_bytes = request.received_bytes};
    if (request.index) {
      subscriber.sent = LogPosition{*request.index, 0};
      subscriber.needed = IndexRange{0, scanned_.index}.After(*request.index);
    }
  }
  LogView& view = context_.shard.log;
  if (request.barrier > subscriber.request.barrier) {
    subscriber.own_barrier = view.RequestBarrier();
    subscriber.barrier_index = 0;
  }
  if (request.wanted_time_ms > subscriber.request.wanted_time_ms)
    view.RequestTime(std::min(request.wanted_time_ms, view.EstimatedMs()));
  subscriber.request = request;
  subscriber.heard_at = context_.Now();
}

std::uint64_t DigestFeed::IndexAcknowledged() const {
  std::uint64_t index = UINT64_MAX;
  for (const auto& [node, subscriber] : subscribers_)
    index = std::min(index, subscriber.request.index.value_or(UINT64_MAX));
  return index;
}

void DigestFeed::NoteHistory(std::uint64_t now) {
  constexpr std::size_t kSecondsKept = 60;
  if (now < history_at_) return;
  history_at_ = now + kSecond;
  history_.push_back(context_.shared.sequencer.applied_index);
  if (history_.size() > kSecondsKept + 1) history_.pop_front();
}

Status DigestFeed::Suspend(std::vector<OutgoingMessage>& notices) {
  // The observers keep the times of this last digest.
  for (auto& [node, subscriber] : subscribers_) subscriber.is_urgent = true;
  RETURN_IF_ERROR(Advance(notices));
  suspended_at_ = context_.Now();
  for (const auto& [node, subscriber] : subscribers_) {
    // A subscriber that still needs a digest renews its subscription, which wakes the replica.
    if (subscriber.sent != scanned_ || subscriber.own_barrier != 0) continue;
    const Observe& request = subscriber.request;
    notices.push_back(
        {node, EncodeMessage(SourceSleep{request.process, request.subscription, true})});
  }
  return OkStatus();
}

void DigestFeed::Resume(std::vector<OutgoingMessage>& notices) {
  const std::uint64_t slept_nanos = context_.Now() - *std::exchange(suspended_at_, std::nullopt);
  for (auto& [node, subscriber] : subscribers_) {
    subscriber.heard_at += slept_nanos;
    const Observe& request = subscriber.request;
    notices.push_back(
        {node, EncodeMessage(SourceSleep{request.process, request.subscription, false})});
  }
}

Status DigestFeed::Advance(std::vector<OutgoingMessage>& out) {
  if (suspended_at_) return OkStatus();
  SharedState& shared = context_.shared;
  const std::uint64_t now = context_.Now();
  NoteHistory(now);
  std::erase_if(subscribers_, [now](const auto& subscriber) {
    return now - subscriber.second.heard_at > 5 * kHeartbeatNanos;
  });
  for (auto& [node, subscriber] : subscribers_) {
    if (subscriber.own_barrier != 0 && subscriber.barrier_index == 0 &&
        shared.barriers.HasPassed(subscriber.own_barrier))
      subscriber.barrier_index = shared.sequencer.applied_index;
  }

  // The shard is marked as sealed before the applied index reaches the seal, and the seal's record
  // is published afterwards. No digest may pass the seal without naming it.
  const std::uint64_t applied = shared.sequencer.applied_index;
  if (context_.shard.sealed && !sealed_) {
    const std::optional<SealRecord> record = shared.sequencer.seal.Get();
    if (!record) return OkStatus();
    sealed_ = Digest::Sealed{record->index, record->seal.lower, record->seal.upper};
  }
  // The sequencer learns of an installed snapshot later than the log does.
  if (applied == 0 || !log_.TermAt(applied)) return OkStatus();
  RETURN_IF_ERROR(Scan(applied));

  bool has_more = false;
  for (auto& [node, subscriber] : subscribers_) {
    if (!IsDue(subscriber, now)) continue;
    ASSIGN_OR_RETURN(std::string digest, NextDigest(subscriber, now));
    out.push_back({node, std::move(digest)});
    has_more = has_more || IsDue(subscriber, now);
  }
  if (has_more) shared.loop_inbox.Notify();
  return OkStatus();
}

Status DigestFeed::Scan(std::uint64_t applied) {
  const LogPosition before = std::exchange(scanned_, {applied, *log_.TermAt(applied)});
  if (subscribers_.empty() || before.index == applied) return OkStatus();

  // The first scan, and one after a snapshot, leave the details to the digests.
  const bool skips = before.term == 0 || before.index < log_.base().index;
  const IndexRange for_all = skips ? IndexRange{before.index + 1, applied} : IndexRange();
  std::map<NodeId, IndexRange> wanted;
  std::map<std::uint64_t, IndexRange> forwards;  // by process
  for (std::uint64_t index = before.index + 1; !skips && index <= applied; ++index) {
    ASSIGN_OR_RETURN(const LogEntry entry, log_.Read(index));
    ASSIGN_OR_RETURN(const Entry content, ContentOf(entry));
    for (const auto& [node, subscriber] : subscribers_) {
      if (HasWantedName(content, subscriber.filter())) wanted[node].Add({index, index});
    }
    for (const ForwardResult& result : content.forwards)
      forwards[result.id.process].Add({index, index});
  }

  const bool seals = sealed_ && before.index < sealed_->index;
  for (auto& [node, subscriber] : subscribers_) {
    if (!subscriber.sent) continue;
    IndexRange needed = for_all;
    if (const auto own = wanted.find(node); own != wanted.end()) needed.Add(own->second);
    subscriber.is_urgent = subscriber.is_urgent || seals || !needed.empty();
    if (const auto own = forwards.find(subscriber.request.process); own != forwards.end())
      needed.Add(own->second);
    subscriber.needed.Add(needed.After(subscriber.sent->index));
  }
  return OkStatus();
}

bool DigestFeed::IsDue(const Subscriber& subscriber, std::uint64_t now) const {
  // The loop may sleep for a tick, so this keeps the delay below 100 ms.
  constexpr std::uint64_t kDelayNanos = 50 * kMillisecond;
  const Observe& request = subscriber.request;
  if (!subscriber.sent) return true;
  if (subscriber.sent->index > scanned_.index ||
      subscriber.sent_bytes >= request.received_bytes + kWindowBytes)
    return false;
  const bool has_wanted_time = subscriber.sent_time_ms < request.wanted_time_ms &&
                               request.wanted_time_ms <= context_.shared.sequencer.applied_time_ms;
  const bool is_behind = subscriber.sent->index < scanned_.index;
  return subscriber.is_urgent || subscriber.sent->term != scanned_.term ||
         subscriber.barrier_index != 0 || has_wanted_time ||
         now - subscriber.sent_at >= (is_behind ? kDelayNanos : kHeartbeatNanos);
}

Status DigestFeed::AddEntries(const Subscriber& subscriber, Digest& digest,
                              std::vector<Payload>& payloads) {
  // These limits let the loop return to its peers soon. Older entries come from the disk.
  constexpr std::size_t kReadBytesMax = 1u << 20;
  constexpr std::size_t kEntryBytesMin = 512;
  const DigestFilter filter = subscriber.filter();
  std::size_t bytes = 0;
  for (std::uint64_t index = subscriber.needed.first; index <= subscriber.needed.last; ++index) {
    ASSIGN_OR_RETURN(const LogEntry entry, log_.Read(index));
    ASSIGN_OR_RETURN(Entry content, ContentOf(entry));
    ASSIGN_OR_RETURN(Payload reduced, ReduceEntry(std::move(content), filter, context_.shard));
    if (reduced != nullptr)
      digest.entries.push_back({entry.term, *payloads.emplace_back(std::move(reduced))});
    bytes += std::max(entry.payload->size(), kEntryBytesMin);
    if (bytes < kReadBytesMax || index == subscriber.needed.last) continue;
    digest.index = index;
    digest.term = entry.term;
    digest.time_ms = TimeOf(entry);
    break;
  }
  return OkStatus();
}

Result<std::string> DigestFeed::NextDigest(Subscriber& subscriber, std::uint64_t now) {
  LogView& view = context_.shard.log;
  PeerMessage message;
  Digest& digest = message.emplace<Digest>(
      Digest{.process = subscriber.request.process,
             .subscription = subscriber.request.subscription,
             .index = scanned_.index,
             .term = scanned_.term,
             .time_ms = view.NowMs(),
             .estimated_ms = view.EstimatedMs(),
             .clock_lead_ms = static_cast<std::uint64_t>(view.ClockLeadMs())});
  std::vector<Payload> payloads;
  if (subscriber.sent && subscriber.needed.first > log_.base().index) {
    digest.after = subscriber.sent->index;
    RETURN_IF_ERROR(AddEntries(subscriber, digest, payloads));
  }
  if (subscriber.barrier_index != 0 && subscriber.barrier_index <= digest.index) {
    digest.barrier = subscriber.request.barrier;
    subscriber.own_barrier = subscriber.barrier_index = 0;
  }
  if (sealed_ && sealed_->index <= digest.index) digest.sealed = sealed_;

  std::string bytes = EncodeMessage(message);
  subscriber.sent = LogPosition{digest.index, digest.term};
  subscriber.sent_at = now;
  subscriber.sent_time_ms = digest.time_ms;
  subscriber.sent_bytes += bytes.size();
  subscriber.needed = subscriber.needed.After(digest.index);
  subscriber.is_urgent = !subscriber.needed.empty();
  return bytes;
}

}  // namespace beachdb::cluster
