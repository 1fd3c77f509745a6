// Sends requests to beachd and reads the replies. The link reconnects when its connection is lost.
//
// Connection failures are reported in Answer::status. kBusy means that the request was not sent,
// and kIoError means that the reply was lost, so the request may have been applied. This class is
// not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "beachdb/client.h"
#include "net/blocking_stream.h"

namespace beachdb {

class ClientLink {
 public:
  enum class Effect : std::uint8_t { kReads, kMayWrite };

  ClientLink(net::Address address, const ClientOptions& options);

  // Connects and logs in. Does nothing if the current connection is still open.
  Status Connect();
  // Returns a number that identifies the current connection, or 0 if there is none. The number
  // increases with each reconnect.
  std::uint64_t connection() const { return stream_ ? connections_ : 0; }

  // Sends the requests as one pipeline, and returns one answer for each. Never retries.
  // REQUIRES: the link is connected.
  std::vector<Answer> Exchange(std::span<const Client::Words> requests,
                               Durability durability = Durability::kSync);
  // Connects if necessary, sends one request and returns its answer. Retries with backoff, up to
  // ClientOptions::retries times, if the request was refused or if the reply to a read was lost.
  Answer Ask(const Client::Words& words, Effect effect, Durability durability = Durability::kSync);

 private:
  // Checks that the peer is a beachd, logs in and selects the database. Returns kNotSupported for
  // another kind of server, and kBusy if the peer did not answer.
  Status Greet();
  Status Transfer(std::string_view unsent, std::size_t count, std::vector<Answer>& answers);

  const net::Address address_;
  const ClientOptions options_;
  net::Network& network_;
  std::optional<net::BlockingStream> stream_;
  // True once the peer has answered the first requests and is known to be a beachd. Until then a
  // timeout always applies, because another kind of server might never reply.
  bool greeted_ = false;
  std::uint64_t connections_ = 0;
};

}  // namespace beachdb
