// Provides the reference model, which computes the results that the database must return. It is
// deliberately simple: it keeps every version of every key, and a read takes the newest visible
// version.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace beachdb {

class Model {
 public:
  using Value = std::optional<std::string>;  // nullopt for a deleted key

  static constexpr std::uint64_t kNever = UINT64_MAX;

  // Records a put or a delete, and returns its sequence number. The value expires at `ends_at`, in
  // seconds.
  std::uint64_t Set(const std::string& key, Value value, std::uint64_t ends_at = kNever) {
    versions_[key].emplace(++seqno_, Version{std::move(value), ends_at});
    return seqno_;
  }
  std::uint64_t DeleteRange(const std::string& begin, const std::string& end) {
    ++seqno_;
    for (auto it = versions_.lower_bound(begin); it != versions_.end() && it->first < end; ++it) {
      it->second.emplace(seqno_, Version{std::nullopt, kNever});
    }
    return seqno_;
  }
  // Records an atomic load of `tables` table files. Each table uses one sequence number, and all
  // entries become visible at the last one.
  void Load(const std::map<std::string, std::string>& entries, std::uint64_t tables) {
    seqno_ += tables;
    for (const auto& [key, value] : entries) {
      versions_[key].emplace(seqno_, Version{value, kNever});
    }
  }
  // Advances the sequence number for operations that change no key, such as preconditions.
  void Skip(std::uint64_t count) { seqno_ += count; }
  std::uint64_t seqno() const { return seqno_; }

  // Sets the time against which all reads check TTLs, including reads of older snapshots.
  void SetNow(std::uint64_t now) { now_ = now; }

  // Returns the sequence number of the last operation on `key`, or 0 if there was none.
  std::uint64_t LastChange(const std::string& key) const {
    const auto it = versions_.find(key);
    return it == versions_.end() ? 0 : it->second.begin()->first;
  }
  // Returns true if the last operation on `key` was a put with a TTL.
  bool LastMayEnd(const std::string& key) const {
    const auto it = versions_.find(key);
    return it != versions_.end() && it->second.begin()->second.ends_at != kNever;
  }
  // Returns every key in [begin, end) that was ever written.
  std::vector<std::string> KeysIn(const std::string& begin, const std::string& end) const {
    std::vector<std::string> keys;
    for (auto it = versions_.lower_bound(begin); it != versions_.end() && it->first < end; ++it) {
      keys.push_back(it->first);
    }
    return keys;
  }

  Value Get(const std::string& key, std::uint64_t snapshot) const {
    const auto it = versions_.find(key);
    return it == versions_.end() ? std::nullopt : Newest(it->second, snapshot);
  }

  using Entries = std::vector<std::pair<std::string, std::string>>;
  // Returns the entries that an iterator with these bounds must produce, in order. An empty bound
  // means no bound.
  Entries Scan(std::uint64_t snapshot, std::string_view lower, std::string_view upper,
               std::string_view prefix) const {
    Entries entries;
    for (const auto& [key, versions] : versions_) {
      if (key < lower || (!upper.empty() && key >= upper) || !key.starts_with(prefix)) continue;
      if (Value value = Newest(versions, snapshot)) entries.emplace_back(key, *std::move(value));
    }
    return entries;
  }

 private:
  struct Version {
    Value value;
    std::uint64_t ends_at;
  };
  using Versions = std::map<std::uint64_t, Version, std::greater<>>;
  Value Newest(const Versions& versions, std::uint64_t snapshot) const {
    const auto it = versions.lower_bound(snapshot);
    if (it == versions.end() || it->second.ends_at <= now_) return std::nullopt;
    return it->second.value;
  }

  std::map<std::string, Versions> versions_;
  std::uint64_t seqno_ = 0;
  std::uint64_t now_ = 0;
};

}  // namespace beachdb
