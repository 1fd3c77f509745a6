// An Iterator returns the keys of a database in sorted order, forward or backward. Create one with
// Db::NewIterator.
//
// It sees the database as it was when the iterator was created, or as of the snapshot in its
// options. Later writes, flushes and compactions do not change what it returns. A new iterator is
// not positioned on any key, so call one of the seek methods first.
//
//   for (it.SeekToFirst(); it.Valid(); it.Next()) use(it.key(), it.value());
//   return it.status();  // The loop also ends if there is an error.
//
// Thread safety: an Iterator is not thread-safe. Only one thread at a time may use it.
//
// Lifetime: destroy an Iterator before you close its database, or Db::Close returns kBusy.
//
// Errors: if a read fails, the iterator becomes invalid and status() returns the error.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb {

class DbIterator;

class Iterator {
 public:
  explicit Iterator(std::unique_ptr<DbIterator> impl);
  Iterator(Iterator&&) noexcept;
  Iterator& operator=(Iterator&&) noexcept;
  ~Iterator();

  // The seek methods, Next and Prev move the iterator to a key within its bounds. If there is no
  // such key, the iterator becomes invalid. `target` may point into the current key() or value().
  void SeekToFirst();
  void SeekToLast();
  void Seek(std::string_view target);         // moves to the first key >= target
  void SeekForPrev(std::string_view target);  // moves to the last key <= target
  void Next();                                // REQUIRES: Valid()
  void Prev();                                // REQUIRES: Valid()

  // Tells the iterator that the caller needs only keys, expiry times and marked values. From the
  // next move on, value() may be empty for any other value. The iterator then does not read large
  // values, which are stored apart from their keys.
  void SkipValues();

  // Returns how many deleted, expired and overwritten entries the iterator has stepped over. They
  // cost time although they are not returned, until a compaction removes them.
  std::uint64_t skipped_entries() const;

  // Returns true if the iterator is positioned on a key.
  bool Valid() const;

  // These methods return the current key and value. The views are valid until the iterator moves or
  // is destroyed. REQUIRES: Valid().
  std::string_view key() const;
  std::string_view value() const;

  // Returns the time at which the current value expires, in seconds on the database's clock,
  // rounded up. Returns 0 if the value has no TTL. REQUIRES: Valid().
  std::uint64_t expires_at() const;

  // Works like expires_at, but returns milliseconds. Returns UINT64_MAX if the time is too large to
  // express in milliseconds.
  std::uint64_t expires_at_ms() const;

  // Returns true if the current value was written by WriteBatch::PutMarked. REQUIRES: Valid().
  bool marked() const;

  // Returns the error that made the iterator invalid, or ok if there was none. Reaching the end of
  // the range is not an error.
  Status status() const;

 private:
  friend class Keyspace;
  std::unique_ptr<DbIterator> impl_;
};

}  // namespace beachdb
