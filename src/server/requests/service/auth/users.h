// The server's users, with their password hashes and ACLs.
//
// A password is stored as "scrypt:COST:SALT:HASH". scrypt runs with 2^COST blocks of 1 KiB, and
// SALT and HASH are hexadecimal. The passwords from Redis's directives are stored as in Redis, with
// SHA-256.
//
// Thread safety: thread-safe. A User is immutable, and a reload creates new User objects.
#pragma once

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
#include "io/file_system.h"
#include "service/auth/acl_rules.h"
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
  friend bool operator==(const User&, const User&) = default;
};
using UserRef = std::shared_ptr<const User>;

inline constexpr int kPasswordCost = 14;  // A hash at this cost takes 16 MiB and about 50 ms.
// Returns the hash of `password` with a new random salt, in the format "scrypt:COST:SALT:HASH".
Result<std::string> HashPassword(std::string_view password, int cost = kPasswordCost);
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
  // Replaces all users. An empty list turns authentication off, and every client is then the admin
  // user "default".
  void Replace(const std::vector<User>& users) EXCLUDES(mu_);
  // Returns a number that increases with each call of Replace.
  std::uint64_t generation() const { return generation_; }

  // Returns a hash of the names and rights of all users, for comparing the nodes of a cluster.
  std::uint64_t digest() const { return digest_; }
  // Returns all users in the order of their names. If authentication is off, that is "default".
  std::vector<UserRef> All() const EXCLUDES(mu_);
  // Returns nullptr if the user is unknown or disabled.
  UserRef Find(std::string_view name) const EXCLUDES(mu_);
  // Returns the user of a connection that has not sent a password. That is the user named in its
  // TLS certificate, or "default" if it needs no password. Returns nullptr if the connection must
  // log in first.
  UserRef WithoutPassword(std::string_view certified_name) const EXCLUDES(mu_);
  // Returns the user if the password is correct, and nullptr otherwise. The first check of a
  // password computes a slow hash. A correct password is then cached, so that many clients can
  // reconnect at once without repeating the slow hash.
  UserRef Verify(std::string_view name, std::string_view password) EXCLUDES(mu_);

 private:
  RelaxedAtomic generation_;
  RelaxedAtomic digest_;
  mutable Mutex mu_;
  std::map<std::string, UserRef, std::less<>> users_ GUARDED_BY(mu_);
  UserRef anonymous_ GUARDED_BY(mu_);
  // The cache of correct passwords. It maps a user's stored (slow) password hash to a fast hash of
  // the password that matched it.
  std::map<std::string, std::string> verified_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
