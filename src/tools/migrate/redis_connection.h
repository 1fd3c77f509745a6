// A RESP2 connection to a Redis or Valkey server.
//
// This class is not thread-safe. It returns kIoError if a new connection may succeed, and
// kInvalidArgument if the server has refused a request. It never reconnects by itself.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "beachdb/client.h"
#include "beachdb/result.h"
#include "net/blocking_stream.h"
#include "tools/migrate/redis_source.h"

namespace beachdb::tools {

class RedisConnection {
 public:
  // The default time for which the server may be silent. It is that of Redis's repl-timeout.
  static constexpr std::uint64_t kSilenceMsMax = 60'000;

  // Connects, and logs in with the password in the environment variable that `source` names.
  static Result<RedisConnection> Connect(const RedisSource& source,
                                         std::uint64_t silence_ms = kSilenceMsMax);

  // Returns one answer for each request. An error reply is stored in Answer::status.
  Result<std::vector<Answer>> Pipeline(std::span<const Client::Words> requests);
  // Sends one request, and returns an error reply as the error.
  Result<Answer> Ask(const Client::Words& words);
  // Returns the text of the default sections of INFO.
  Result<std::string> Info();
  // Selects a database. It sends nothing if that is selected, because some services lack SELECT.
  Status Select(std::int64_t database);
  // Returns the product and the address, for messages.
  const std::string& name() const { return name_; }

  // The following functions serve replication and subscriptions, in which the server sends unasked.
  Status Send(std::span<const Client::Words> requests);
  // Returns the bytes that have arrived and are not consumed. They are valid until the next call of
  // a function other than Consume.
  std::string_view buffered() const { return std::string_view(received_).substr(consumed_); }
  void Consume(std::size_t bytes) { consumed_ += bytes; }
  // Waits up to `ms` for more bytes, and returns whether any have arrived.
  Result<bool> Receive(std::uint64_t ms);
  // Waits for more bytes, and fails if the server stays silent.
  Status ReceiveMore();
  // Returns the next line that is not empty, without its ending.
  Result<std::string> ReadLine();
  // Returns the next reply or message. An error reply is stored as a refusal of `command`.
  Result<Answer> ReadReply(std::string_view command) { return ReadAnswer(command, 0); }

  // Returns the error for the text of an error reply to `command`.
  Error Refusal(std::string_view command, std::string_view text) const;
  // Returns the error for bytes that the protocol does not allow.
  Error Unexpected(std::string_view bytes) const;

 private:
  RedisConnection(std::string name, net::BlockingStream stream, std::uint64_t silence_ms)
      : name_(std::move(name)), stream_(std::move(stream)), silence_ms_(silence_ms) {}

  Result<Answer> ReadAnswer(std::string_view command, int depth);
  Error Lost(const Error& cause) const;

  std::string name_;
  net::BlockingStream stream_;
  std::uint64_t silence_ms_;
  std::string received_;
  std::size_t consumed_ = 0;
  std::int64_t database_ = 0;
  std::uint64_t heard_nanos_ = 0;  // the time of the latest request or received byte
};

// Returns the value of a field in the text of INFO, or an empty string if there is no such field.
std::string_view InfoField(std::string_view info, std::string_view name);
// Holds the major and the minor number of a version.
using Release = std::pair<std::int64_t, std::int64_t>;
// Returns the version in a field of INFO, or nullopt if there is none.
std::optional<Release> ReleaseIn(std::string_view info, std::string_view name);
bool IsBeachd(std::string_view info);
// Returns whether the server took over the replication history `id` at `offset` or later.
bool HasInheritedHistory(std::string_view info, std::string_view id, std::uint64_t offset);
// Returns kInvalidArgument if the INFO is that of a replica, which may lack the latest writes.
Status CheckIsPrimary(std::string_view info);

}  // namespace beachdb::tools
