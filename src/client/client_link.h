// Requests and their answers, over a connection that is made when one is needed.
//
// Errors stand in the answers: kBusy where nothing was sent, kIoError where the answer was lost.
// Thread safety: none.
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

  // Connects and logs in, unless there is a connection that the server has not closed.
  Status Connect();
  // The number of the connection, from 1; 0: there is none.
  std::uint64_t connection() const { return stream_ ? connections_ : 0; }

  // REQUIRES: a connection.
  std::vector<Answer> Exchange(std::span<const Client::Words> requests,
                               Durability durability = Durability::kSync);
  // Connect and Exchange, again and again while that is safe and may help.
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
  bool greeted_ = false;  // until then the other end may be anything, and silent for ever
  std::uint64_t connections_ = 0;
};

}  // namespace beachdb
