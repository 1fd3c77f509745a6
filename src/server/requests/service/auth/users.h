// The server's users, with their password hashes and ACLs.
//
// A password is stored as "scrypt:COST:SALT:HASH". scrypt runs with 2^COST blocks of 1 KiB, and
// SALT and HASH are hexadecimal. The passwords from Redis's directives are stored as in Redis, with
// SHA-256.
//
// docs/internals/users.md says how the users are stored, and how a change reaches all nodes.
//
// Thread safety: thread-safe. A User is immutable, and a change creates a new User object.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "beachdb/result.h"
#include "io/environment.h"
#include "io/file_system.h"
#include "service/auth/acl_rules.h"
#include "service/auth/user_records.h"
#include "service/keyspace.h"
#include "service/status/relaxed_atomic.h"

namespace beachdb::service {

enum class Right : std::uint8_t { kRead, kWrite };

struct User {
  std::string name;
  std::string password_hash;  // It may be empty.
  // The prefixes of the keys and channels that the user may read and write, in every database. The
  // empty prefix matches everything. Write access includes read access.
  std::vector<std::string> reads;
  std::vector<std::string> writes;
  bool admin = false;    // An admin may run every command on every key.
  bool scripts = false;  // If true, the user may run Lua scripts.

  // Only Redis's directives set the following fields.
  bool is_enabled = true;
  bool accepts_certificate = true;  // A certificate with the user's name replaces a password.
  bool accepts_any_password = false;
  std::vector<std::string> password_digests = {};  // see PasswordDigest
  // If set, these rules decide about commands, keys and channels. `reads` and `writes` then hold
  // the patterns that are prefixes, and serve only for ranges of keys.
  std::optional<AclRules> rules = {};

  // As in Redis, a client stays logged in when a command changes the passwords, or turns the user
  // off. That holds while this number stays the same. It changes with the user's definition in a
  // file or a flag. With the value 0, no login outlasts its password.
  std::uint64_t epoch = 0;
  static constexpr std::uint64_t kEpochOfOpenServer = 1;

  // Returns whether a client is this user before it logs in.
  bool is_anonymous() const { return is_enabled && accepts_any_password && name == "default"; }

  // Check() returns a NOPERM error unless the user has the permission `right` for the key, or for
  // the whole range. May() makes the same check and returns a bool.
  Status Check(Right right, std::string_view key) const;
  Status Check(Right right, const KeyRange& range) const;
  bool May(Right right, std::string_view key) const;
  // These two do the same for a channel, to which kRead subscribes and kWrite publishes.
  // CheckChannel leaves a user with rules to CheckRules (see login.h).
  Status CheckChannel(Right right, std::string_view channel) const;
  bool MayUseChannel(Right right, std::string_view channel) const;
  // Returns NOPERM if the user has rules that forbid this command, such as "config|get".
  Status CheckRule(std::string_view command) const;
  // Returns whether both are the same user with the same rights, whatever their passwords.
  bool HasRightsOf(const User& other) const;
};
using UserRef = std::shared_ptr<const User>;

inline constexpr int kPasswordCost = 14;  // A hash at this cost takes 16 MiB and about 50 ms.
// Returns the hash of `password` with a new random salt, in the format "scrypt:COST:SALT:HASH".
Result<std::string> HashPassword(std::string_view password, int cost = kPasswordCost);
// Works like HashPassword, with a constant salt. Each node and each start get the same hash for the
// option password-file, and so can tell whether that password has changed.
Result<std::string> HashFilePassword(std::string_view password);
// Returns whether `hash` is a result of one of those functions for this password.
bool IsHashOf(std::string_view hash, std::string_view password);
// Returns kInvalidArgument if `hash` is not in the format "scrypt:COST:SALT:HASH".
Status CheckPasswordHash(std::string_view hash);
// Returns the SHA-256 hash of `password` in hexadecimal.
Result<std::string> PasswordDigest(std::string_view password);
// Returns `digits` hexadecimal digits from a cryptographically secure source.
Result<std::string> GeneratePassword(std::size_t digits);
// Reads a password from a file, such as a secret of Kubernetes or Compose. beachd and beach share
// these rules, so that both find the same password in one file.
//
// Returns the file's only line, without a UTF-8 byte order mark and without line endings. Spaces
// belong to the password. Returns kInvalidArgument if the file is unreadable, empty, larger than
// 4 KiB or not one line of text. The message never quotes the file's contents.
Result<std::string> ReadPasswordFile(FileSystem& fs, const std::string& path);

class Users {
 public:
  explicit Users(Clock& clock) : clock_(clock) {}

  // Replaces all users. An empty list turns authentication off, and every client is then the admin
  // user "default".
  void Replace(const std::vector<User>& users) EXCLUDES(mu_);
  // Works like the function above, for users that result from this revision of the stored ones.
  void Replace(const std::vector<UserRef>& users, UserRevision revision) EXCLUDES(mu_);
  // Returns a number that increases whenever logins must be checked again.
  std::uint64_t generation() const { return generation_; }
  UserRevision revision() const EXCLUDES(mu_);

  // Returns whether these users include every change that has been acknowledged. A node of a
  // cluster knows that only while it has a lease.
  bool are_current() const {
    const std::uint64_t until = current_until_;
    return until == UINT64_MAX || clock_.MonotonicNanos() < until;
  }
  // Sets the end of the lease, in monotonic nanoseconds. Returns true if that makes the users
  // current again.
  bool SetCurrentUntil(std::uint64_t until);

  // Returns a hash of the names and rights of all users, for comparing the nodes of a cluster.
  std::uint64_t digest() const { return digest_; }
  // Returns all users in the order of their names. If authentication is off, that is "default".
  std::vector<UserRef> All() const EXCLUDES(mu_);
  // Returns nullptr if the user is unknown or disabled.
  UserRef Find(std::string_view name) const EXCLUDES(mu_);
  // Also returns a disabled user, whose clients may still be logged in (see User::epoch).
  UserRef FindEvenIfDisabled(std::string_view name) const EXCLUDES(mu_);
  // Returns the user of a connection that has not sent a password. That is the user named in its
  // TLS certificate, or "default" if it needs no password. Returns nullptr if the connection must
  // log in first.
  UserRef WithoutPassword(std::string_view certified_name) const EXCLUDES(mu_);
  // Returns the user if the password is correct, and nullptr otherwise. The first check of a
  // password computes a slow hash. A correct password is then cached, so that many clients can
  // reconnect at once without repeating the slow hash.
  UserRef Verify(std::string_view name, std::string_view password) EXCLUDES(mu_);

 private:
  Clock& clock_;
  std::atomic<std::uint64_t> current_until_{UINT64_MAX};
  RelaxedAtomic generation_;
  RelaxedAtomic digest_;
  mutable Mutex mu_;
  std::map<std::string, UserRef, std::less<>> users_ GUARDED_BY(mu_);
  UserRef anonymous_ GUARDED_BY(mu_);
  UserRevision revision_ GUARDED_BY(mu_);
  // The cache of correct passwords. It maps a user's stored (slow) password hash to a fast hash of
  // the password that matched it.
  std::map<std::string, std::string> verified_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
