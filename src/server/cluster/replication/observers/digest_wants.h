// Decides which messages and keys one subscription asks its source for. They never change within a
// subscription, so every change starts a new one (see digest_subscription.h).
//
// Thread safety: none.
#pragma once

#include <cstdint>
#include <memory>

#include "replication/forwarding/client_side.h"
#include "replication/messages.h"
#include "replication/node_context.h"
#include "service/notify/wanted_names.h"

namespace beachdb::cluster {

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

}  // namespace beachdb::cluster
