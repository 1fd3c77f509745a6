// Sends the confirmations of one reactor's connections to the shards, as BEACH.CONFIRM. It repeats
// a confirmation until it has committed, even if its connection is gone. The commands run in the
// server's own name, so neither ACLs nor CLIENT PAUSE can stop them. It also sends the elements
// back that have no receipt and have not left the node.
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

#include "daemon/server_command.h"
#include "server_base/receipt_ticket.h"
#include "service/dispatch/dispatch_context.h"
#include "service/service.h"

namespace beachdb::server {

class Confirmer {
 public:
  enum class Evidence : std::uint8_t {
    kReceived,
    kClosed,   // A leader of release 0.5.0 ignores it shortly after a failure.
    kSending,  // It confirms nothing, and only delays the return (see ShardJobs::NoteSending).
  };

  Confirmer(service::Service& service, service::DispatchLoop& loop)
      : service_(service), loop_(loop) {}

  void Add(const ReceiptTicket& ticket, Evidence evidence);
  // Adds a confirmation that waits a few milliseconds for a write whose sync it can share.
  void AddWithoutHurry(const ReceiptTicket& ticket);
  // Returns the elements of an encoded receipt, which is not stored, to their queue at most once.
  void PutBack(const std::string& queue, std::string receipt);
  // Adds the new commands to DispatchLoop::outgoing if they are due, or if they can share the sync
  // of the writes there.
  void Send();
  std::uint64_t due() const { return due_; }  // Returns when Send must be called, or kForever.
  // Prepares the confirmations that have failed for the next Send. Call it periodically.
  void Sweep();
  bool idle() const { return unsent_.empty() && sent_.empty() && put_backs_.empty(); }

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

  struct PendingPutBack {
    ServerCommand command;
    int tries = 0;
    // It is null until the command is sent. kFailed means that the command was not applied.
    std::shared_ptr<std::atomic<Outcome>> outcome = nullptr;
  };

  // Returns the shard that takes the writes of the key, or null if it is not known at present.
  service::Shard* ShardOf(const std::string& queue);
  void Submit(Sent& sent);
  void Submit(PendingPutBack& put_back);

  service::Service& service_;
  service::DispatchLoop& loop_;
  std::map<Subject, std::vector<std::uint64_t>> unsent_;
  std::list<Sent> sent_;  // oldest first
  std::list<PendingPutBack> put_backs_;
  std::uint64_t due_ = service::kForever;
};

}  // namespace beachdb::server
