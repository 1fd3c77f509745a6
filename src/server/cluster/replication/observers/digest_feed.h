// Sends digests of a replica's applied entries to the observers that have subscribed (see
// digest_subscription.h for their end).
//
// The feed decodes each entry once, and notes for each subscriber the range of entries that it
// needs. Only that range is read again for its digest.
// A digest leaves at once for a wanted message or key, a new term, a seal, a barrier or a wanted
// time, and otherwise within 100 ms. The record of a forward can wait, because the leader replies.
//
// The feed stores no entries. A subscriber that does not acknowledge its digests gets no more, and
// continues from the log later. If the log has dropped entries that it needs, it skips them.
//
// Only the replica's Raft loop uses this class.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "raft_store/raft_log.h"
#include "replication/messages.h"
#include "replication/node_context.h"
#include "replication/observers/digest_entry.h"

namespace beachdb::cluster {

class DigestFeed {
 public:
  // A subscriber gets a digest at least this often, and renews its subscription as often.
  static constexpr std::uint64_t kHeartbeatNanos = kSecond;
  // No digest is sent to a subscriber that has not acknowledged this many bytes.
  static constexpr std::uint64_t kWindowBytes = 2u << 20;

  DigestFeed(const NodeContext& context, RaftLog& log);

  void OnObserve(NodeId from, const Observe& request);
  void OnLinkChange(NodeId node) { subscribers_.erase(node); }
  // Appends the digests that are due to `out`. Returns an error if the log cannot be read.
  // The loop calls this at the end of each iteration, and at least ten times per second. The
  // digests must keep their order.
  Status Advance(std::vector<OutgoingMessage>& out);
  // Between these two calls the replica sleeps, so no digest is sent and no subscription expires.
  // Both append the messages that tell the subscribers.
  Status Suspend(std::vector<OutgoingMessage>& notices);
  void Resume(std::vector<OutgoingMessage>& notices);

  // Returns the index that this replica had applied a minute ago. The log should keep the entries
  // after it, so that the observers of another replica can continue here.
  std::uint64_t IndexNeeded() const { return history_.front(); }
  // Returns the lowest position that a subscriber has acknowledged, or UINT64_MAX without any.
  std::uint64_t IndexAcknowledged() const;

 private:
  // The log indexes from `first` to `last`, both included.
  struct IndexRange {
    bool empty() const { return first > last; }
    void Add(IndexRange other) {
      if (!other.empty()) *this = {std::min(first, other.first), std::max(last, other.last)};
    }
    // Returns the part of this range that follows `index`.
    IndexRange After(std::uint64_t index) const {
      return index >= last ? IndexRange() : IndexRange{std::max(first, index + 1), last};
    }

    std::uint64_t first = UINT64_MAX;
    std::uint64_t last = 0;
  };
  struct Subscriber {
    DigestFilter filter() const {
      return {request.process, request.wants_keys, names ? &*names : nullptr};
    }

    Observe request;                        // the latest one
    std::optional<NameFilters> names = {};  // from the first request
    std::uint64_t heard_at = 0;
    // The position of the latest digest, or the subscriber's own with the term 0.
    std::optional<LogPosition> sent = {};
    std::uint64_t sent_at = 0;
    std::uint64_t sent_time_ms = 0;
    std::uint64_t sent_bytes = 0;
    IndexRange needed = {};  // has all scanned entries after `sent` that the subscriber needs
    bool is_urgent = true;
    // The replica's barrier for `request.barrier`, or 0 once that is echoed. When it has passed,
    // `barrier_index` is the index that the digest with the echo must reach.
    std::uint64_t own_barrier = 0;
    std::uint64_t barrier_index = 0;
  };

  void NoteHistory(std::uint64_t now);
  // Notes which subscribers need the entries up to `applied`.
  Status Scan(std::uint64_t applied);
  bool IsDue(const Subscriber& subscriber, std::uint64_t now) const;
  // Adds the first of the needed entries to the digest, and ends it there if more remain.
  // `payloads` owns the bytes to which it points.
  Status AddEntries(const Subscriber& subscriber, Digest& digest, std::vector<Payload>& payloads);
  Result<std::string> NextDigest(Subscriber& subscriber, std::uint64_t now);

  const NodeContext& context_;
  RaftLog& log_;
  std::map<NodeId, Subscriber> subscribers_;
  LogPosition scanned_;  // Its term is 0 until the first Scan.
  std::optional<Digest::Sealed> sealed_;
  std::deque<std::uint64_t> history_;  // the applied index of each second, oldest first
  std::uint64_t history_at_ = 0;
  std::optional<std::uint64_t> suspended_at_;
};

}  // namespace beachdb::cluster
