// An observer's subscription to the digests of one replica, its source (see digest_feed.h). It
// keeps the observer's position, and asks the source for the observer's barriers and times.
//
// Invariants:
//   1. An accepted digest starts at the position, or says that it skips entries. Nothing can
//      therefore overtake the record of a forward.
//   2. No digest is accepted that may lack a message or a key that the clients want now. The
//      subscription starts again from the same position instead, so a new subscriber, watch or
//      tracked key misses nothing, and need not wait for the source.
//
// Thread safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include "replication/forwarding/client_side.h"
#include "replication/messages.h"
#include "replication/node_context.h"
#include "service/notify/wanted_names.h"

namespace beachdb::cluster {

// Decides which messages and keys one subscription asks its source for. They never change within a
// subscription, so every change starts a new one.
//
// Thread safety: none.
class DigestWants {
 public:
  enum class Progress : std::uint8_t { kAnswered, kUnanswered };

  DigestWants(const NodeContext& context, ClientSide& client)
      : context_(context), client_(client) {}

  // Follows the needs of the node's clients, and returns whether the wants have changed. If they
  // change before the source has answered the previous change, they include all names of that kind.
  // No rate of changes can therefore keep the observer from accepting digests.
  bool Update(Progress progress);

  bool wants_keys() const { return wants_keys_; }
  NameFilters Filters() const;

 private:
  using Snapshot = std::shared_ptr<const service::WantedNames::Snapshot>;
  struct Names {
    bool IsOutdated(std::uint64_t now) const {
      return latest == nullptr || now >= latest->valid_until;
    }
    bool Follow(Progress progress);
    NameFilter Filter() const { return used != nullptr ? used->filter : NameFilter::Everything(); }

    // Null stands for all names.
    Snapshot latest;
    Snapshot used;
  };

  const NodeContext& context_;
  ClientSide& client_;
  bool wants_keys_ = false;
  std::uint64_t keys_until_ = 0;
  std::uint64_t all_keys_until_ = 0;
  Names channels_;
  Names shard_channels_;
  Names keys_;
};

class DigestSubscription {
 public:
  // Without `start`, the observer takes the position of its first source.
  DigestSubscription(const NodeContext& context, ClientSide& client,
                     std::optional<LogPosition> start)
      : context_(context), client_(client), position_(start) {}

  const std::optional<LogPosition>& position() const { return position_; }
  NodeId source() const { return source_; }
  // Returns whether the source has sent a digest since it became the source. It has then applied
  // all entries up to the position.
  bool has_answer() const { return has_answer_; }
  // Returns whether any source has sent a digest so recently that the next one is not overdue.
  // None is due while the source sleeps.
  bool IsCurrent() const;

  // `source` may be 0, which pauses the subscription.
  void SetSource(NodeId source);
  void OnLinkChange(NodeId node);  // The digests that were under way are lost.
  // Passes the entries of a digest of `bytes` bytes to the client side, and advances the position,
  // the time and the barriers. Returns false if it has ignored the digest.
  bool OnDigest(NodeId from, const Digest& digest, std::size_t bytes);
  void OnSourceSleep(NodeId from, const SourceSleep& notice);
  // Returns the request to send to the source, if one is due. Call this ten times per second, and
  // after any other call.
  std::optional<Observe> TakeRequest();

 private:
  // Begins a new subscription, whose first request is due at once.
  void Restart();
  void RestartAfterLoss();
  // Expects digests again, if the source has slept.
  void EndSleep();
  // Returns false if the clients' wants have changed, and restarts the subscription.
  bool CheckWants();
  void Publish(const Digest& digest);

  const NodeContext& context_;
  ClientSide& client_;
  std::optional<LogPosition> position_;
  NodeId source_ = 0;
  bool has_answer_ = false;
  bool source_sleeps_ = false;
  std::optional<std::uint64_t> heard_at_;

  Observe request_{.process = context_.process};  // the latest one
  std::optional<std::uint64_t> requested_at_;     // empty if the request is not sent yet
  std::uint64_t received_bytes_ = 0;              // in this subscription
  DigestWants wants_{context_, client_};
};

}  // namespace beachdb::cluster
