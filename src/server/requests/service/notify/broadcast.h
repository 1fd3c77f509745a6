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
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "service/notify/channels.h"
#include "service/pipeline.h"

namespace beachdb::service {

struct Broadcast {
  struct Delivery {
    std::shared_ptr<const Message> message;
    std::shared_ptr<const Audience> audience;
  };

  // `undelivered` counts the bytes of all broadcasts for as long as they exist.
  Broadcast(Budget& budget, RelaxedAtomic& undelivered)
      : charge(budget), undelivered_(undelivered) {}
  ~Broadcast() { undelivered_.Add(0 - bytes_); }

  void Add(const std::shared_ptr<const Message>& message, Audiences audiences) {
    const std::size_t bytes = message->charge.bytes() + audiences.size() * sizeof(Delivery);
    bytes_ += bytes;
    undelivered_.Add(bytes);
    for (auto& audience : audiences) deliveries.push_back({message, std::move(audience)});
    charge.Set(deliveries.capacity() * sizeof(Delivery));
  }

  std::vector<Delivery> deliveries;
  std::vector<PipelineRef> publishers;
  std::atomic<std::size_t> reactors_left{0};
  Charge charge;

 private:
  RelaxedAtomic& undelivered_;
  std::uint64_t bytes_ = 0;
};

}  // namespace beachdb::service
