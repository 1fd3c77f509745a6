// Who may log in, and do what.
//
// A password is kept as "scrypt:COST:SALT:HASH": 2^COST rounds of 1 KiB, salt and hash in hex.
//
// Thread safety: all of it. A User never changes: a reload makes new ones.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "beachdb/result.h"
#include "service/keyspace.h"
#include "service/relaxed.h"

namespace beachdb::service {

enum class Right : std::uint8_t { kRead, kWrite };

struct User {
  std::string name;
  std::string password_hash;  // empty: no password logs in as this one
  // Prefixes of keys and channels, in every database; "" is all. Who may write may read.
  std::vector<std::string> reads;
  std::vector<std::string> writes;
  bool admin = false;  // may do everything

  // The error is NOPERM.
  Status Check(Right right, std::string_view key) const;
  Status Check(Right right, const KeyRange& range) const;
  bool May(Right right, std::string_view key) const;
  friend bool operator==(const User&, const User&) = default;
};
using UserRef = std::shared_ptr<const User>;

inline constexpr int kPasswordCost = 14;  // 16 MiB, some 50 ms
Result<std::string> HashPassword(std::string_view password, int cost = kPasswordCost);
Status CheckPasswordHash(std::string_view hash);

class Users {
 public:
  // None: everybody is the user default, and admin.
  void Replace(const std::vector<User>& users) EXCLUDES(mu_);
  // Changes with each Replace.
  std::uint64_t generation() const { return generation_; }

  UserRef Find(std::string_view name) const EXCLUDES(mu_);
  // Who a connection is before it has sent a password; nullptr: nobody.
  UserRef WithoutPassword(std::string_view certified_name) const EXCLUDES(mu_);
  // nullptr: wrong. Takes the time of a hash, unless that very password was right before: a
  // thousand clients that come back together cost one.
  UserRef Verify(std::string_view name, std::string_view password) EXCLUDES(mu_);

 private:
  Relaxed generation_;
  mutable Mutex mu_;
  std::map<std::string, UserRef, std::less<>> users_ GUARDED_BY(mu_);
  UserRef anonymous_ GUARDED_BY(mu_);
  std::map<std::string, std::string> verified_ GUARDED_BY(mu_);  // by hash: a quick one of the same
};

}  // namespace beachdb::service
