// Sends the confirmations of one reactor's connections to the shards, as BEACH.CONFIRM. It repeats
// a confirmation until it has committed, even if its connection is gone. The commands run in the
// server's own name, so neither ACLs nor CLIENT PAUSE can stop them.
//
// Thread safety: none. Only the reactor's thread uses its confirmer.
#pragma once

#include <atomic>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server_base/receipt_ticket.h"
#include "service/dispatch/dispatch_context.h"
#include "service/service.h"

namespace beachdb::server {

class Confirmer {
 public:
  // The leader ignores a close shortly after a failure (see service::RecentFailure).
  enum class Evidence : std::uint8_t { kReceived, kClosed };

  Confirmer(service::Service& service, service::DispatchLoop& loop)
      : service_(service), loop_(loop) {}

  void Add(const ReceiptTicket& ticket, Evidence evidence);
  // Adds the new confirmations to DispatchLoop::outgoing, so that they share the sync of the pops
  // that have caused them.
  void Send();
  // Prepares the confirmations that have failed for the next Send. Call it periodically.
  void Sweep();
  bool idle() const { return unsent_.empty() && sent_.empty(); }

 private:
  using Subject = std::pair<std::string, Evidence>;  // The string is the queue's engine key.
  enum class Outcome : std::uint8_t { kPending, kCommitted, kFailed };
  struct Sent {
    Subject subject;
    std::vector<std::uint64_t> numbers;
    std::weak_ptr<service::Pipeline> pipeline = {};
    std::uint64_t at = 0;
    std::shared_ptr<std::atomic<Outcome>> outcome = std::make_shared<std::atomic<Outcome>>();
  };

  // Returns the shard that takes the writes of the key, or null if it is not known at present.
  service::Shard* ShardOf(const std::string& queue);
  void Submit(Sent& sent);

  service::Service& service_;
  service::DispatchLoop& loop_;
  std::map<Subject, std::vector<std::uint64_t>> unsent_;
  std::list<Sent> sent_;  // oldest first
};

}  // namespace beachdb::server
