// The log of refused commands and failed logins that ACL LOG shows. It has at most kEntriesMax
// entries, and cuts every text that a client chooses, so its size is bounded.
//
// Thread safety: thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "base/mutex.h"
#include "beachdb/result.h"
#include "service/auth/users.h"
#include "service/command_spec.h"
#include "service/session/clients.h"

namespace beachdb::service {

// Says where a refused command was: alone, in a transaction, or in a script.
enum class DenialContext : std::uint8_t { kTopLevel, kMulti, kScript };

struct Denial {
  std::string_view reason;  // "command", "key", "channel" or "auth"
  DenialContext context = DenialContext::kTopLevel;
  std::string object;  // the name of the command, key or channel, in printable form
  std::string user;
  // The following fields describe the latest of the denials that the entry counts.
  ClientInfo client = {};
  std::uint64_t monotonic_nanos = 0;
  std::int64_t updated_ms = 0;
  // AclLog::Add sets these fields.
  std::int64_t created_ms = 0;
  std::int64_t id = 0;
  std::int64_t count = 1;
};

class AclLog {
 public:
  static constexpr std::size_t kEntriesMax = 128;

  // Adds an entry. If an equal denial was added in the last minute, the new one continues its
  // count.
  void Add(Denial denial) EXCLUDES(mu_);
  std::deque<Denial> Latest() const EXCLUDES(mu_);  // Returns the entries, newest first.
  void Reset() EXCLUDES(mu_);

 private:
  mutable Mutex mu_;
  std::deque<Denial> latest_ GUARDED_BY(mu_);
  std::int64_t next_id_ GUARDED_BY(mu_) = 0;
};

struct Service;

// Logs the error of a command if it is a NOPERM error. `connection` is 0 for a client of another
// node.
void LogIfDenied(Service& service, std::uint64_t connection, const User* user,
                 const CommandSpec* spec, DenialContext context, const Error& error);
// Works like the function above for the client of `call`. The command `spec` is that of the call,
// or one that its script runs.
void LogIfDenied(const Call& call, const CommandSpec& spec, DenialContext context,
                 const Error& error);
void LogFailedLogin(Service& service, std::uint64_t connection, std::string_view user);

}  // namespace beachdb::service
