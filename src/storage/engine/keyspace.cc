// Implements Keyspace, which prefixes the keys and forwards each call to its Db.
#include "beachdb/keyspace.h"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

#include "base/exit_safe.h"
#include "base/try.h"
#include "beachdb/db.h"
#include "engine/engine.h"
#include "read/db_iterator.h"

namespace beachdb {
namespace {

constexpr char kKeyspaceSeparator = '!';
// This character takes the place of the prefix's last separator in the upper bound of a keyspace.
// Names have only greater characters, so no keyspace sorts between another one and its bound.
constexpr char kKeyspaceLimit = kKeyspaceSeparator + 1;

// Returns the prefix of the keyspace `name` inside the keyspace with the prefix `outer`.
Result<std::string> KeyspacePrefix(std::string_view outer, std::string_view name) {
  while (name.starts_with(kKeyspaceSeparator)) name.remove_prefix(1);
  while (name.ends_with(kKeyspaceSeparator)) name.remove_suffix(1);
  for (const char c : name) {
    if (c > kKeyspaceLimit && c <= '~') continue;
    const auto byte = static_cast<unsigned char>(c);
    return Error(
        Code::kInvalidArgument,
        fmt::format("the name of a keyspace contains the byte 0x{:02x}: use only the ASCII "
                    "characters from '#' to '~'",
                    byte));
  }
  std::string prefix = fmt::format("{0}{1}{2}{1}", outer, kKeyspaceSeparator, name);
  if (prefix.size() > kMaxKeySize) {
    return Error(
        Code::kInvalidArgument,
        fmt::format("the prefix of the keyspace would have {} bytes, but keys have at most "
                    "{}: use a shorter name",
                    prefix.size(), kMaxKeySize));
  }
  return prefix;
}

// Joins a prefix and a key for the duration of one call. Short keys need no allocation.
class PrefixedKey {
 public:
  PrefixedKey(std::string_view prefix, std::string_view key) {
    const std::size_t size = prefix.size() + key.size();
    if (size > short_.size()) long_.resize(size);
    char* const bytes = size > short_.size() ? long_.data() : short_.data();
    std::copy(key.begin(), key.end(), std::copy(prefix.begin(), prefix.end(), bytes));
    view_ = {bytes, size};
  }
  PrefixedKey(const PrefixedKey&) = delete;
  PrefixedKey& operator=(const PrefixedKey&) = delete;

  std::string_view view() const { return view_; }

 private:
  std::array<char, 256> short_;
  std::string long_;
  std::string_view view_;
};

}  // namespace

Result<Keyspace> Db::GetKeyspace(std::string_view name) {
  if (!Engine::IsOpen(engine_.get())) return Engine::WhyClosed(engine_.get());
  ASSIGN_OR_RETURN(std::string prefix, KeyspacePrefix({}, name));
  return Keyspace(engine_->owner(), std::move(prefix));
}

Keyspace::Keyspace(std::shared_ptr<Db*> db, std::string prefix)
    : db_(std::move(db)), prefix_(std::move(prefix)) {}

Db& Keyspace::db() const {
  if (db_ != nullptr && *db_ != nullptr) [[likely]]
    return **db_;
  static const NeverDestroyed<Db> kClosed(Db(nullptr));
  return *kClosed;
}

Result<Keyspace> Keyspace::GetKeyspace(std::string_view name) const {
  const Engine* const engine = db().engine_.get();
  if (!Engine::IsOpen(engine)) return Engine::WhyClosed(engine);
  ASSIGN_OR_RETURN(std::string prefix, KeyspacePrefix(prefix_, name));
  return Keyspace(db_, std::move(prefix));
}

std::string Keyspace::Key(std::string_view key) const {
  std::string full;
  full.reserve(prefix_.size() + key.size());
  full.append(prefix_).append(key);
  return full;
}

std::string Keyspace::limit() const {
  return prefix_.substr(0, prefix_.size() - 1) + kKeyspaceLimit;
}

std::string Keyspace::UpperKey(std::string_view end) const {
  return end.empty() ? limit() : Key(end);
}

Status Keyspace::Put(std::string_view key, std::string_view value,
                     const WriteOptions& options) const {
  return db().Put(PrefixedKey(prefix_, key).view(), value, options);
}

Status Keyspace::PutExpiring(std::string_view key, std::string_view value, std::uint64_t expires_at,
                             const WriteOptions& options) const {
  return db().PutExpiring(PrefixedKey(prefix_, key).view(), value, expires_at, options);
}

Status Keyspace::PutExpiringMs(std::string_view key, std::string_view value,
                               std::uint64_t expires_at_ms, const WriteOptions& options) const {
  return db().PutExpiringMs(PrefixedKey(prefix_, key).view(), value, expires_at_ms, options);
}

Status Keyspace::Delete(std::string_view key, const WriteOptions& options) const {
  return db().Delete(PrefixedKey(prefix_, key).view(), options);
}

Result<std::int64_t> Keyspace::Add(std::string_view key, std::int64_t delta,
                                   const WriteOptions& options) const {
  return db().Add(PrefixedKey(prefix_, key).view(), delta, options);
}

Result<std::uint64_t> Keyspace::Append(std::string_view key, std::string_view suffix,
                                       const WriteOptions& options) const {
  return db().Append(PrefixedKey(prefix_, key).view(), suffix, options);
}

Status Keyspace::DeleteRange(std::string_view begin, std::string_view end,
                             const WriteOptions& options) const {
  return db().DeleteRange(Key(begin), UpperKey(end), options);
}

Status Keyspace::Clear(const WriteOptions& options) const { return DeleteRange({}, {}, options); }

Result<std::optional<std::string>> Keyspace::Get(std::string_view key,
                                                 const ReadOptions& options) const {
  return db().Get(PrefixedKey(prefix_, key).view(), options);
}

Result<bool> Keyspace::Get(std::string_view key, std::string* value,
                           const ReadOptions& options) const {
  return db().Get(PrefixedKey(prefix_, key).view(), value, options);
}

Result<std::optional<PinnedValue>> Keyspace::GetPinned(std::string_view key,
                                                       const ReadOptions& options) const {
  return db().GetPinned(PrefixedKey(prefix_, key).view(), options);
}

Result<std::vector<std::optional<std::string>>> Keyspace::MultiGet(
    std::span<const std::string_view> keys, const ReadOptions& options) const {
  std::string joined;
  for (const std::string_view key : keys) joined.append(prefix_).append(key);
  std::vector<std::string_view> full(keys.size());
  for (std::size_t i = 0, at = 0; i < keys.size(); at += full[i++].size()) {
    full[i] = std::string_view(joined).substr(at, prefix_.size() + keys[i].size());
  }
  return db().MultiGet(full, options);
}

template <typename Source>
Iterator Keyspace::Scan(Source& source, const ScanOptions& options) const {
  const PrefixedKey lower(prefix_, options.lower);
  const PrefixedKey upper(prefix_, options.upper);
  const PrefixedKey prefix(prefix_, options.prefix);
  Iterator iterator =
      source.NewIterator(ScanOptions{.snapshot = options.snapshot,
                                     .fill_cache = options.fill_cache,
                                     .lower = lower.view(),
                                     .upper = options.upper.empty() ? "" : upper.view(),
                                     .prefix = prefix.view()});
  if (iterator.impl_ != nullptr) iterator.impl_->HidePrefix(prefix_);
  return iterator;
}

Iterator Keyspace::NewIterator(const ScanOptions& options) const { return Scan(db(), options); }

Iterator Keyspace::NewIteratorIn(Transaction& transaction, const ScanOptions& options) const {
  return Scan(transaction, options);
}

Result<RangeEstimate> Keyspace::EstimateRange(std::string_view begin, std::string_view end) const {
  return db().EstimateRange(Key(begin), UpperKey(end));
}

}  // namespace beachdb
