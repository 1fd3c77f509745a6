// The connections of a recovery to a server or cluster, and its rule for retries. Each logical
// database has a connection of its own, because a new connection would lose a SELECT.
//
// Thread safety: none.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "beachdb/client.h"
#include "io/clock.h"
#include "rdb_keys/remote_scan.h"

namespace beachdb::undo {

using Request = std::vector<std::string>;

class LiveServer {
 public:
  // Opens a connection to a logical database. The connection must reconnect by itself.
  using Connector = std::function<Result<std::unique_ptr<rdb_keys::ScanConnection>>(int database)>;

  LiveServer(Connector connect, Clock& clock) : connect_(std::move(connect)), clock_(clock) {}

  Clock& clock() const { return clock_; }
  Result<rdb_keys::ScanConnection*> ConnectionTo(int database);
  // Sends the requests once, and returns an answer for each. Only requests for the same slot keep
  // their order.
  std::vector<Answer> Send(int database, std::span<const Request> requests);
  // Works like Send, but returns the first error, or else the last answer.
  Result<Answer> Ask(int database, const std::vector<Request>& requests);
  // Repeats `attempt` while its error is temporary, for about `seconds`, and returns its last
  // status.
  Status Retry(const std::function<Status()>& attempt, std::uint64_t seconds = 60) const;

 private:
  const Connector connect_;
  Clock& clock_;
  std::map<int, std::unique_ptr<rdb_keys::ScanConnection>> connections_;
};

// Returns whether the error concerns only its request, so that other keys may still succeed.
bool IsRefusal(const Error& error);
Error UnexpectedReply();

}  // namespace beachdb::undo
