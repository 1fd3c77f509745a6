// Holds the pub/sub messages of one committed batch of writes while they are delivered to
// subscribers. All reactors (the event loop threads) share one Broadcast, and each reactor delivers
// the messages to its own connections.
//
// The publishers get their replies only after every reactor has finished. A publisher therefore
// cannot send faster than its messages are delivered, and a client that publishes to itself
// receives the message before the reply.
//
// Thread safety: `deliveries` is read-only. Only the reactor that finishes last uses `publishers`.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <vector>

#include "service/notify/channels.h"
#include "service/pipeline.h"

namespace beachdb::service {

struct Broadcast {
  struct Delivery {
    std::shared_ptr<const Message> message;
    std::shared_ptr<const Audience> audience;
  };

  explicit Broadcast(Budget& budget) : charge(budget) {}

  std::vector<Delivery> deliveries;
  std::vector<PipelineRef> publishers;
  std::atomic<std::size_t> reactors_left{0};
  Charge charge;
};

}  // namespace beachdb::service
