// The identity of an authenticated client, password verification, and the ACL checks for commands
// and keys.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "service/auth/users.h"
#include "service/command_spec.h"
#include "service/status/relaxed_atomic.h"

namespace beachdb::service {

// The user that a connection is authenticated as. The session and each of its pipelines hold their
// own copy and refresh it themselves, so a change of the users also applies to commands that are
// already queued. Thread safety: none.
struct Login {
  // Updates this login after the users have changed. The user gets the new permissions, or is
  // logged out if it was removed, or if its configuration has lost the password (see User::epoch).
  // Returns false if the login was already up to date.
  bool Refresh(const Users& users) {
    if (generation == users.generation()) return false;
    Resolve(users);
    return true;
  }
  void Resolve(const Users& users);
  // Makes the next Refresh determine the user again.
  void Invalidate() {
    generation = 0;
    is_provisional = true;
  }

  UserRef user;              // null if the client is not authenticated
  bool by_password = false;  // It is also set once the login has outlasted its credentials.
  // A login is provisional until current users have accepted it. Until then, it ends with its
  // password, because that may have been revoked before the client gave it.
  bool is_provisional = true;
  std::string certified_name;
  std::uint64_t generation = 0;  // the value of Users::generation() when `user` was set
};

// Counts the failed login attempts of one connection. Thread safety: thread-safe.
struct FailedLogins {
  bool too_many() const { return count >= 10; }

  std::string address;
  std::uint64_t connection = 0;
  RelaxedAtomic count;
};

struct Credentials {
  std::string_view name;
  std::string_view password;
};
// Returns the user name and password from an AUTH or HELLO command, or nullopt if the command
// contains none.
std::optional<Credentials> CredentialsIn(const CommandSpec& spec, Arguments args);

struct Service;
// Returns the user if the credentials are correct. Otherwise counts the failure and returns
// nullptr. After too many failures it returns nullptr without checking. It may compute a slow
// password hash, so do not call it on a reactor.
UserRef VerifyPassword(Service& service, const Credentials& given, FailedLogins& failures);

// Returns NOPERM if the user has ACL rules of Redis that forbid the request. Every request needs
// this check, because CheckCommandRight and CheckKeyRight leave such users to it.
inline Status CheckRules(const User* user, const CommandSpec& spec, Arguments args, KeyForm form) {
  if (user == nullptr || !user->rules) return OkStatus();
  return user->rules->Check(user->name, spec, args, form);
}
// Returns NOAUTH or NOPERM if the user is not allowed to run the command. `user` is null for a
// client that is not authenticated.
Status CheckRightOfNonAdmin(const User* user, const CommandSpec& spec);
inline Status CheckCommandRight(const User* user, const CommandSpec& spec) {
  return user != nullptr && user->admin ? OkStatus() : CheckRightOfNonAdmin(user, spec);
}
// Returns NOPERM unless the user is an admin, or has rules that allow the subcommand.
Status CheckAdminSubcommand(const User& user, const CommandSpec& spec, std::string_view subcommand);
// Returns NOPERM if the user is not allowed to access `key`, which is argument i of the command.
inline Status CheckKeyRight(const User& user, const CommandSpec& spec, std::size_t i,
                            std::string_view key) {
  if (user.admin || user.rules) return OkStatus();
  const bool is_first = spec.keys.has_destination ? i == 1 : std::cmp_equal(i, spec.keys.first);
  const bool only_reads =
      spec.has(kScripting) || (is_first ? spec.has(kKeepsSource) : spec.has(kWritesFirstKey));
  const bool writes = spec.writes() && !only_reads;
  return user.Check(writes ? Right::kWrite : Right::kRead, key);
}

// Returns the command that a client or a script names, or nullptr if it is unknown or if the
// directive rename-command has disabled it.
const CommandSpec* FindEnabledCommand(const Service& service, std::string_view name);

// Returns the login with which the server runs commands in its own name.
Login ServerLogin(const Users& users);
bool IsServerLogin(const Login& login);

}  // namespace beachdb::service
