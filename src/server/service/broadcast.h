// The messages of one committed turn, on their way to the subscribers. All reactors share it, and
// each delivers to its own connections.
//
// The publishers get their replies only after every reactor has finished. So a publisher cannot
// outrun the delivery, and a client that publishes to itself receives the message first.
//
// Thread safety: `deliveries` does not change. The reactor that finishes last takes `publishers`.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <vector>

#include "service/channels.h"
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
