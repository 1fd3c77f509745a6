// The table of the keys that clients may have in their caches. See tracking.h.
//
// Thread safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace beachdb::service {

class TrackedKeys {
 public:
  static constexpr std::uint64_t kNever = UINT64_MAX;
  struct Record {
    std::vector<std::uint64_t> readers;  // the numbers of trackers, in ascending order
    std::uint64_t expires_at_ms = kNever;
  };

  // AddReader and NoteExpiry add the key if it is missing. A key keeps its earliest expiry time.
  void AddReader(std::string_view key, std::uint64_t reader);
  void NoteExpiry(std::string_view key, std::uint64_t expires_at_ms);
  // Removes the key and returns its record, which is empty if the key was missing.
  Record Remove(std::string_view key);

  bool contains(std::string_view key) const { return slots_.contains(key); }
  // Returns the key that was added first. REQUIRES: the table is not empty.
  std::string_view oldest() const { return by_age_.front(); }
  // Returns the earliest expiry time and its key. The time is kNever if no key has one.
  std::pair<std::uint64_t, std::string_view> first_expiry() const {
    return by_expiry_.empty() ? std::pair(kNever, std::string_view()) : *by_expiry_.begin();
  }
  bool empty() const { return slots_.empty(); }
  std::size_t size() const { return slots_.size(); }
  std::size_t readers() const { return readers_; }  // the total over all keys
  // Returns an estimate of the table's memory usage.
  std::size_t bytes() const;

 private:
  struct Slot {
    Record record;
    std::list<std::string_view>::iterator age;
  };
  // An ordered map never rehashes, so no single insertion is slow.
  using Slots = std::map<std::string, Slot, std::less<>>;

  Slots::iterator FindOrAdd(std::string_view key);

  Slots slots_;
  // The views in the next two containers point to the keys of slots_.
  std::list<std::string_view> by_age_;
  std::set<std::pair<std::uint64_t, std::string_view>> by_expiry_;
  std::size_t readers_ = 0;
  std::size_t key_bytes_ = 0;
};

}  // namespace beachdb::service
