#include "service/auth/users.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include "base/crc32c.h"
#include "base/try.h"
#include "protocol/words.h"
#include "server_base/codec.h"
#include "service/auth/password_views.h"
#include "service/errors.h"
#include "text/encodings.h"

namespace beachdb::service {
namespace {

constexpr std::size_t kSaltSize = 16;
constexpr std::size_t kHashSize = 32;
constexpr int kCostMax = 18;

struct ScryptParams {
  int cost = kPasswordCost;
  std::string salt = std::string(kSaltSize, '\0');
};

std::optional<ScryptParams> ParseScryptParams(std::string_view hash) {
  constexpr std::string_view kName = "scrypt:";
  constexpr std::size_t kTail = 2 + 2 * (kSaltSize + kHashSize);
  if (!hash.starts_with(kName) || hash.size() <= kName.size() + kTail) return std::nullopt;
  const auto cost =
      protocol::ParseInteger(hash.substr(kName.size(), hash.size() - kName.size() - kTail));
  const auto salt = HexDecode(hash.substr(hash.size() - kTail + 1, 2 * kSaltSize));
  if (!cost || *cost < 1 || *cost > kCostMax || !salt) return std::nullopt;
  return ScryptParams{static_cast<int>(*cost), *salt};
}

Result<std::string> Scrypt(std::string_view password, const ScryptParams& params) {
  std::string hash(kHashSize, '\0');
  if (EVP_PBE_scrypt(password.data(), password.size(),
                     reinterpret_cast<const unsigned char*>(params.salt.data()), params.salt.size(),
                     std::uint64_t{1} << params.cost, 8, 1, std::uint64_t{2048} << kCostMax,
                     reinterpret_cast<unsigned char*>(hash.data()), hash.size()) != 1) {
    return Error(Code::kIoError, "cannot hash the password: scrypt failed");
  }
  return fmt::format("scrypt:{}:{}:{}", params.cost, HexEncode(params.salt), HexEncode(hash));
}

// Compares two hashes in constant time, so that timing does not reveal where they differ.
bool IsSameSecret(const Result<std::string>& a, std::string_view b) {
  return a.ok() && a->size() == b.size() && CRYPTO_memcmp(a->data(), b.data(), b.size()) == 0;
}

template <typename Covers>
bool HasRight(const User& user, Right right, Covers covers) {
  return user.admin || std::any_of(user.writes.begin(), user.writes.end(), covers) ||
         (right == Right::kRead && std::any_of(user.reads.begin(), user.reads.end(), covers));
}

Error NoPermission(const User& user, Right right, const std::string& what) {
  return {Code::kInvalidArgument,
          fmt::format("NOPERM User {} has no permissions to {} {}", user.name,
                      right == Right::kRead ? "read" : "write", what)};
}

// Returns the user's view for this password, or nullptr if no digest matches.
UserRef FindPasswordView(const Users& users, const User& user, std::string_view password) {
  for (const std::string& digest : user.password_digests) {
    if (IsSameSecret(PasswordDigest(password), digest))
      return users.Find(PasswordViewKey(user, digest));
  }
  return nullptr;
}

UserRef PasswordViewOf(const UserRef& user, const std::string& digest) {
  if (user->password_digests.size() == 1 && user->password_hash.empty()) return user;
  const auto view = std::make_shared<User>(*user);
  view->password_hash.clear();
  view->password_digests = {digest};
  return view;
}

Status CheckPasswordText(std::string_view password) {
  if (password.find('\0') == std::string_view::npos) return OkStatus();
  return Error(Code::kInvalidArgument, "a password must not contain a zero byte");
}

}  // namespace

bool User::May(Right right, std::string_view key) const {
  if (rules) return rules->AllowsKey(right == Right::kRead ? kAclRead : kAclWrite, key);
  return HasRight(*this, right,
                  [key](const std::string& prefix) { return key.starts_with(prefix); });
}

Status User::Check(Right right, std::string_view key) const {
  return May(right, key) ? OkStatus() : NoPermission(*this, right, "'" + EscapeBytes(key) + "'");
}

Status User::Check(Right right, const KeyRange& range) const {
  const auto covers = [&](const std::string& prefix) {
    return KeyRange::OfPrefix(prefix).Contains(range);
  };
  return HasRight(*this, right, covers) ? OkStatus()
                                        : NoPermission(*this, right, "all of these keys");
}

bool User::MayUseChannel(Right right, std::string_view channel) const {
  return rules ? rules->AllowsChannel(channel) : May(right, channel);
}

Status User::CheckChannel(Right right, std::string_view channel) const {
  return rules ? OkStatus() : Check(right, channel);
}

Status User::CheckRule(std::string_view command) const {
  return !rules || rules->AllowsCommand(command) ? OkStatus() : NoCommandPermission(name, command);
}

bool User::HasRightsOf(const User& other) const {
  if (name != other.name || rules != other.rules || admin != other.admin) return false;
  return rules || admin ||
         (reads == other.reads && writes == other.writes && scripts == other.scripts);
}

Result<std::string> PasswordDigest(std::string_view password) {
  std::string hash(kHashSize, '\0');
  if (EVP_Q_digest(nullptr, "SHA256", nullptr, password.data(), password.size(),
                   reinterpret_cast<unsigned char*>(hash.data()), nullptr) != 1)
    return Error(Code::kIoError, "cannot hash the password: SHA-256 failed");
  return HexEncode(hash);
}

Result<std::string> HashPassword(std::string_view password, int cost) {
  RETURN_IF_ERROR(CheckPasswordText(password));
  ScryptParams params{cost};
  if (RAND_bytes(reinterpret_cast<unsigned char*>(params.salt.data()), kSaltSize) != 1) {
    return Error(Code::kIoError,
                 "cannot hash the password: no random bytes are available for its salt");
  }
  return Scrypt(password, params);
}

Result<std::string> HashFilePassword(std::string_view password) {
  RETURN_IF_ERROR(CheckPasswordText(password));
  return Scrypt(password, {.salt = "beachd password "});
}

bool IsHashOf(std::string_view hash, std::string_view password) {
  const std::optional<ScryptParams> params = ParseScryptParams(hash);
  return params && CheckPasswordText(password).ok() &&
         IsSameSecret(Scrypt(password, *params), hash);
}

Status CheckPasswordHash(std::string_view hash) {
  if (ParseScryptParams(hash)) return OkStatus();
  return Error(
      Code::kInvalidArgument,
      "password-hash: expected the output of beachd --hash-password, not the password itself");
}

Result<std::string> GeneratePassword(std::size_t digits) {
  std::string bytes((digits + 1) / 2, '\0');
  if (RAND_bytes(reinterpret_cast<unsigned char*>(bytes.data()), static_cast<int>(bytes.size())) !=
      1)
    return Error(Code::kIoError, "cannot generate a password: no random bytes are available");
  return HexEncode(bytes).substr(0, digits);
}

Result<std::string> ReadPasswordFile(FileSystem& fs, const std::string& path) {
  constexpr std::uint64_t kFileBytesMax = 4096;
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  const Result<std::string> contents = fs.ReadFile(path, kFileBytesMax);
  if (!contents.ok()) return InvalidArgument(contents.error().message());
  std::string_view password = *contents;
  if (password.starts_with(kByteOrderMark)) password.remove_prefix(kByteOrderMark.size());
  while (password.ends_with('\n') || password.ends_with('\r')) password.remove_suffix(1);
  if (password.empty()) return InvalidArgument(path + " is empty: write the password into it");
  if (password.find('\0') != std::string_view::npos)
    return InvalidArgument(path + " is UTF-16 or is not a text file: save it as UTF-8");
  if (password.find_first_of("\r\n") != std::string_view::npos)
    return InvalidArgument(path + " has several lines: it must hold only the password");
  if (CheckPasswordHash(password).ok())
    return InvalidArgument(path + " holds a hash: it must hold the password itself");
  return std::string(password);
}

void Users::Replace(const std::vector<User>& users) {
  std::vector<UserRef> shared;
  shared.reserve(users.size());
  for (const User& user : users) shared.push_back(std::make_shared<User>(user));
  Replace(shared, {});
}

void Users::Replace(const std::vector<UserRef>& users, UserRevision revision) {
  std::map<std::string, UserRef, std::less<>> by_name;
  for (const UserRef& user : users) by_name[user->name] = user;
  UserRef anonymous;
  if (users.empty()) {
    anonymous = std::make_shared<User>(
        User{.name = "default", .admin = true, .epoch = User::kEpochOfOpenServer});
  }
  std::string rights;
  std::set<std::string_view> hashes;
  for (const auto& [name, user] : by_name) {
    cluster::Encoder{rights}(name, user->reads, user->writes, user->admin);
    // Members of different releases compare this digest, so its input must never change.
    if (user->scripts) rights += "scripts";
    if (user->rules) rights += user->rules->ToString();
    if (!user->is_enabled) rights += "off";
    if (user->is_anonymous()) anonymous = user;
    hashes.insert(user->password_hash);
  }
  for (const UserRef& user : users) {
    for (const std::string& digest : user->password_digests)
      by_name[PasswordViewKey(*user, digest)] = PasswordViewOf(user, digest);
  }
  MutexLock lock(mu_);
  users_.swap(by_name);
  anonymous_ = std::move(anonymous);
  revision_ = std::move(revision);
  std::erase_if(verified_, [&](const auto& entry) { return !hashes.contains(entry.first); });
  digest_ = crc32c::Value(rights);
  generation_.Add();
}

UserRevision Users::revision() const {
  MutexLock lock(mu_);
  return revision_;
}

bool Users::SetCurrentUntil(std::uint64_t until) {
  const bool were_current = are_current();
  current_until_ = until;
  if (were_current || !are_current()) return false;
  generation_.Add();  // The provisional logins are confirmed or ended now.
  return true;
}

std::vector<UserRef> Users::All() const {
  MutexLock lock(mu_);
  if (users_.empty()) return {anonymous_};
  std::vector<UserRef> all;
  all.reserve(users_.size());
  for (const auto& [name, user] : users_) {
    if (name == user->name) all.push_back(user);
  }
  return all;
}

UserRef Users::Find(std::string_view name) const {
  UserRef user = FindEvenIfDisabled(name);
  return user != nullptr && user->is_enabled ? user : nullptr;
}

UserRef Users::FindEvenIfDisabled(std::string_view name) const {
  MutexLock lock(mu_);
  const auto user = users_.find(name);
  return user != users_.end() ? user->second : nullptr;
}

UserRef Users::WithoutPassword(std::string_view certified_name) const {
  UserRef user = certified_name.empty() ? nullptr : Find(certified_name);
  if (user != nullptr && user->name == certified_name && user->accepts_certificate) return user;
  MutexLock lock(mu_);
  return anonymous_;
}

UserRef Users::Verify(std::string_view name, std::string_view password) {
  if (UserRef anonymous = WithoutPassword(""); anonymous && name == anonymous->name)
    return anonymous;
  UserRef user = Find(name);
  if (user != nullptr && user->name == name) {
    if (user->accepts_any_password) return user;
    if (UserRef view = FindPasswordView(*this, *user, password)) return view;
  }
  // Reject a password that ends with a zero byte. HMAC pads its key with zero bytes, so scrypt
  // would otherwise accept the correct password followed by zero bytes.
  if (password.ends_with('\0')) return nullptr;
  // Compute a hash even for an unknown user, so that timing does not reveal which user names exist.
  // That also slows down the guessing of passwords that have only a fast hash.
  const std::string hash = user != nullptr ? user->password_hash : "";
  const ScryptParams params = ParseScryptParams(hash).value_or(ScryptParams());
  const Result<std::string> quick = Scrypt(password, {1, params.salt});
  {
    MutexLock lock(mu_);
    if (IsSameSecret(quick, verified_[hash])) return user;
  }
  if (!IsSameSecret(Scrypt(password, params), hash)) return nullptr;
  MutexLock lock(mu_);
  if (quick.ok()) verified_[hash] = *quick;
  return user;
}

}  // namespace beachdb::service
