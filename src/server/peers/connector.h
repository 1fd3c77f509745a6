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

namespace beachdb::cluster::peers {

class Connector {
 public:
  static constexpr std::size_t kThreadsMax = 32;

  struct Outcome {
    std::uint64_t id;
    net::Address address;
    Result<std::unique_ptr<net::Stream>> stream;  // null after a successful LookUp
    std::vector<std::string> ips = {};            // the result of LookUp
  };

  // The connector wakes `poller` whenever an attempt ends.
  Connector(net::Network& network, std::shared_ptr<net::Poller> poller);
  // Does not wait for attempts in progress, because a name lookup cannot be interrupted.
  ~Connector();

  // Both calls start an attempt, whose outcome TakeOutcomes returns later under `id`. If `ip` is
  // not empty, Connect dials it in place of the address's host.
  Status Connect(std::uint64_t id, net::Address address, std::string ip);
  Status LookUp(std::uint64_t id, net::Address address);
  std::vector<Outcome> TakeOutcomes();

 private:
  class Shared;
  struct Request {
    std::uint64_t id;
    net::Address address;
    std::string ip = {};
    bool is_lookup = false;
  };

  Status Start(Request request);

  net::Network& network_;
  const std::shared_ptr<Shared> shared_;
  std::size_t attempts_ = 0;  // started, and not yet returned by TakeOutcomes
  std::vector<std::unique_ptr<net::Thread>> threads_;
};

}  // namespace beachdb::cluster::peers
