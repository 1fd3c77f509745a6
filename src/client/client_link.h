// Sends requests to beachd and reads the replies. The link reconnects when its connection is lost.
// If it has several addresses, it treats them as the nodes of one cluster, and moves to the next
// node after a lost connection or a reply that says that the node is unavailable.
//
// Connection failures are reported in Answer::status. kBusy means that the request was not sent,
// and kIoError means that the reply was lost, so the request may have been applied. This class is
// not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "beachdb/client.h"
#include "net/blocking_stream.h"

namespace beachdb {

class ClientLink {
 public:
  enum class Effect : std::uint8_t { kReads, kMayWrite };

  // REQUIRES: `addresses` is not empty.
  ClientLink(std::vector<net::Address> addresses, const ClientOptions& options);

  // Connects and logs in, trying each address at most once. Does nothing if the current connection
  // is still open.
  Status Connect();
  // Returns a number that identifies the current connection, or 0 if there is none. The number
  // increases with each reconnect.
  std::uint64_t connection() const { return stream_ ? connections_ : 0; }

  // Sends the requests as one pipeline, and returns one answer for each. Never retries.
  // REQUIRES: the link is connected.
  std::vector<Answer> Exchange(std::span<const Client::Words> requests,
                               Durability durability = Durability::kSync);
  // Connects if necessary, sends one request and returns its answer. Retries with backoff if the
  // request was refused or if the reply to a read was lost. The limit is ClientOptions::retries for
  // one address, and the request's timeout for several.
  Answer Ask(const Client::Words& words, Effect effect, Durability durability = Durability::kSync);

 private:
  bool has_several_nodes() const { return addresses_.size() > 1; }
  const net::Address& address() const { return addresses_[current_]; }
  // Closes the connection, and selects the next address for the next one.
  void Disconnect();
  Status ConnectToCurrent();
  // Checks that the peer is a beachd, logs in and selects the database. Returns kNotSupported for
  // another kind of server, and kBusy if the peer did not answer.
  Status Greet();
  // Sends `unsent` and reads `count` answers. Fails if the peer is silent for `timeout_ms` plus a
  // grace period.
  Status Transfer(std::string_view unsent, std::size_t count, std::uint64_t timeout_ms,
                  std::vector<Answer>& answers);
  // Works like Exchange, with `deadline_ms` in place of ClientOptions::deadline_ms.
  std::vector<Answer> ExchangeWithin(std::uint32_t deadline_ms,
                                     std::span<const Client::Words> requests,
                                     Durability durability);
  // Returns whether the request that got `answer` failed and can be sent again without risk.
  bool IsSafeToRetry(const Answer& answer, Effect effect) const;
  // Implements Ask for several addresses.
  Answer AskAnyNode(const Client::Words& words, Effect effect, Durability durability);

  const std::vector<net::Address> addresses_;
  std::size_t current_ = 0;  // the index of the address in use, or of the next one to try
  const ClientOptions options_;
  net::Network& network_;
  std::optional<net::BlockingStream> stream_;
  // True once the peer has answered the first requests and is known to be a beachd. Until then a
  // reply may be text from another kind of server.
  bool greeted_ = false;
  std::uint64_t connections_ = 0;
};

}  // namespace beachdb
