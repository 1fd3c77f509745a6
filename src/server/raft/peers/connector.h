// Resolves names and opens connections on a pool of threads, because both steps block. The pool
// grows to the number of simultaneous attempts, up to kThreadsMax.
//
// Thread safety: one thread uses the connector.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "beachdb/result.h"
#include "net/address.h"
#include "net/network.h"
#include "peers/wire.h"

namespace beachdb::cluster::peers {

class Connector {
 public:
  static constexpr std::size_t kThreadsMax = 32;

  struct Request {
    std::uint64_t id = 0;
    net::Address address = {};
    std::string ip = {};     // if not empty, is dialled in place of the address's host
    bool is_lookup = false;  // only resolves the host
    Spread side = {};        // names the side connection, if the attempt is for one
    bool is_search = false;  // Any node at the address will do.
  };

  struct Outcome {
    Request request;
    Result<std::unique_ptr<net::Stream>> stream;  // null after a successful lookup
    std::vector<std::string> ips = {};            // the result of a lookup
  };

  // The connector wakes `poller` whenever an attempt ends.
  Connector(net::Network& network, std::shared_ptr<net::Poller> poller);
  // Does not wait for attempts in progress, because a name lookup cannot be interrupted.
  ~Connector();

  // Starts an attempt, whose outcome TakeOutcomes returns later.
  Status Start(Request request);
  std::vector<Outcome> TakeOutcomes();

 private:
  class Shared;

  net::Network& network_;
  const std::shared_ptr<Shared> shared_;
  std::size_t attempts_ = 0;  // started, and not yet returned by TakeOutcomes
  std::vector<std::unique_ptr<net::Thread>> threads_;
};

}  // namespace beachdb::cluster::peers
