// The user of a connection, and the checks of that user's rights.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "service/command_spec.h"
#include "service/relaxed.h"
#include "service/users.h"

namespace beachdb::service {

// A session and each of its pipelines have their own copy, so that a reload also reaches commands
// that are waiting. Thread safety: none.
struct Login {
  // Applies a reload: the user gets the new rights, or is logged out if the password has changed.
  // Returns false if the login was up to date.
  bool Refresh(const Users& users) {
    if (generation == users.generation()) return false;
    Resolve(users);
    return true;
  }
  void Resolve(const Users& users);
  // Makes the next Refresh determine the user again.
  void Invalidate() { generation = 0; }

  UserRef user;  // nullptr: not logged in
  bool by_password = false;
  std::string certified_name;
  std::uint64_t generation = 0;  // Users::generation when `user` was resolved
};

// Counts the wrong passwords of one connection. Thread-safe.
struct FailedLogins {
  bool too_many() const { return count >= 10; }

  std::string address;
  Relaxed count;
};

struct Credentials {
  std::string_view name;
  std::string_view password;
};
// Returns the name and the password in an AUTH or a HELLO, or nullopt if it has none.
std::optional<Credentials> CredentialsIn(const CommandSpec& spec, Arguments args);

struct Service;
// Returns the user, or nullptr after it has counted the failure. It may take the time of a hash.
UserRef VerifyPassword(Service& service, const Credentials& given, FailedLogins& failures);

// Returns NOAUTH or NOPERM if the user, which may be null, must not run the command.
Status CheckCommandRight(const User* user, const CommandSpec& spec);
// Returns NOPERM if the user must not use `key` as argument i of the command.
inline Status CheckKeyRight(const User& user, const CommandSpec& spec, std::size_t i,
                            std::string_view key) {
  const bool writes = spec.writes() && (i > 1 || !spec.has(kKeepsSource));
  return user.Check(writes ? Right::kWrite : Right::kRead, key);
}

}  // namespace beachdb::service
