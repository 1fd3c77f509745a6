// Implements iterators. A Cursor returns a range in chunks. It reads on the JavaScript thread while
// the data is in memory, and on the pool from the first entry that needs the disk until the next
// seek. Both of its engine iterators read the same snapshot. A cursor of a transaction has a single
// iterator, and always reads on the pool.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "addon.h"
#include "beachdb/db.h"
#include "job.h"
#include "keys.h"

namespace beachdb::addon {

class Cursor {
 public:
  Cursor(const Js& js, const Arguments& args, KeyRange range, const Store& store)
      : db_(store.db),
        range_(std::move(range)),
        snapshot_(store.FindSnapshot(js, args[2])),
        reverse_(js.ToBoolean(args[3])),
        fill_cache_(js.ToBoolean(args[4])),
        key_format_(js.ToFormat(args[5])),
        value_format_(js.ToFormat(args[6])),
        in_transaction_(!js.IsUndefined(args[7])),
        ended_(range_.empty()) {
    if (in_transaction_) {
      Transaction& transaction = *store.transactions.Find(js.ToUint32(args[7]));
      Adopt(transaction.NewIterator(range_.ToScan(nullptr, fill_cache_)));
    } else if (snapshot_ == nullptr) {
      snapshot_ = std::make_shared<Snapshot>(db_.GetSnapshot());
    }
  }

  // Throws if a job is using the cursor.
  void RequireIdle() const {
    if (busy_) throw Failure{"LEVEL_ITERATOR_BUSY", "Iterator is busy"};
  }
  void set_busy(bool busy) { busy_ = busy; }

  // As abstract-level requires, a target outside the range ends the iteration.
  void Seek(std::string target) {
    ended_ = !range_.Contains(target);
    position_ = std::move(target);
    position_returned_ = false;
    positioned_ = false;
    if (needs_disk_) iterator_.reset();
    needs_disk_ = false;
  }

  // Reads up to `count` entries without waiting for the disk. Returns false if it can read none.
  bool ReadFromMemory(std::size_t count) {
    if (needs_disk_ || in_transaction_) return false;
    const Status status = Read(count);
    if (status.ok() || status.error().code() != Code::kBusy) {
      Report(status);
      return true;
    }
    needs_disk_ = true;
    iterator_.reset();
    return !sizes_.empty();
  }

  void ReadFromDisk(std::size_t count) { Report(Read(count)); }

  // Returns the entries that were read, as the array [ended, key, value, key, value, ...]. Keys or
  // values with Format::kNone are left out.
  napi_value TakeChunk(const Js& js) {
    std::vector<napi_value> items;
    items.reserve(1 + 2 * sizes_.size());
    items.push_back(js.Boolean(ended_));
    const char* next = chunk_.data();
    for (const auto& [key_size, value_size] : sizes_) {
      if (key_format_ != Format::kNone) {
        items.push_back(js.Bytes(UserKey({next, key_size}), key_format_));
      }
      if (value_format_ != Format::kNone) {
        items.push_back(js.Bytes({next + key_size, value_size}, value_format_));
      }
      next += key_size + value_size;
    }
    if (chunk_.capacity() > 4 * kChunkBytes) std::string().swap(chunk_);
    return js.Array(items);
  }

 private:
  // A chunk ends with the entry that reaches this size.
  static constexpr std::size_t kChunkBytes = 128u << 10;

  // Throws an error only if the chunk is empty. Otherwise the entries before the error are returned
  // first, and the next read fails at the same place.
  void Report(const Status& status) const {
    if (sizes_.empty()) Require(status);
  }

  Status Read(std::size_t count) {
    chunk_.clear();
    sizes_.clear();
    if (ended_) return OkStatus();
    Iterator& iterator = MoveToNextEntry();
    positioned_ = false;  // stays false if this function throws or fails
    std::size_t last_key_at = 0;
    Status refusal;
    while (iterator.Valid()) {
      const std::string_view key = iterator.key();
      if (value_format_ != Format::kNone && iterator.marked()) {
        refusal = MarkedValueError(key);
        break;
      }
      const std::string_view value = value_format_ == Format::kNone ? "" : iterator.value();
      last_key_at = chunk_.size();
      chunk_.append(key).append(value);
      sizes_.emplace_back(key.size(), value.size());
      if (sizes_.size() >= count || chunk_.size() >= kChunkBytes) break;
      Step(iterator);
    }
    if (!sizes_.empty()) {
      position_.assign(chunk_, last_key_at, sizes_.back().first);
      position_returned_ = true;
    }
    if (!refusal.ok()) return refusal;
    positioned_ = iterator.Valid();
    ended_ = !positioned_ && iterator.status().ok();
    return iterator.status();
  }

  // Returns the engine's iterator, on the first entry that has not been returned yet.
  Iterator& MoveToNextEntry() {
    if (!iterator_.has_value()) {
      const ScanOptions options = range_.ToScan(snapshot_.get(), fill_cache_);
      Adopt(needs_disk_ ? db_.NewIterator(options) : db_.NewMemoryOnlyIterator(options));
    }
    Iterator& iterator = *iterator_;
    if (positioned_) {
      Step(iterator);
    } else if (position_.empty()) {
      reverse_ ? iterator.SeekToLast() : iterator.SeekToFirst();
    } else {
      reverse_ ? iterator.SeekForPrev(position_) : iterator.Seek(position_);
      if (position_returned_ && iterator.Valid() && iterator.key() == position_) Step(iterator);
    }
    return iterator;
  }

  void Adopt(Iterator iterator) {
    if (value_format_ == Format::kNone) iterator.SkipValues();
    iterator_ = std::move(iterator);
  }

  void Step(Iterator& iterator) const { reverse_ ? iterator.Prev() : iterator.Next(); }

  const Db& db_;
  const KeyRange range_;
  std::shared_ptr<Snapshot> snapshot_;
  const bool reverse_;
  const bool fill_cache_;
  const Format key_format_;
  const Format value_format_;
  const bool in_transaction_;

  bool busy_ = false;  // While this is true, a job owns the fields below.
  bool ended_;
  bool needs_disk_ = false;
  std::optional<Iterator> iterator_;  // memory-only, unless needs_disk_ or in_transaction_
  std::string position_;  // the last key that was returned, or a seek target; empty at the start
  bool position_returned_ = false;  // true if position_ is not a seek target
  bool positioned_ = false;         // true if iterator_ is on position_
  std::string chunk_;               // the keys and values of the last read
  std::vector<std::pair<std::size_t, std::size_t>> sizes_;  // the size of each key and value
};

napi_value OpenCursor(const Js& js, const Arguments& args) {
  KeyRange range(js, args[1]);
  Store& store = *FindStore(js, args);
  return store.cursors.Add(js, std::make_shared<Cursor>(js, args, std::move(range), store));
}

napi_value ReadCursor(const Js& js, const Arguments& args) {
  const std::shared_ptr<Store> store = FindStore(js, args);
  const std::shared_ptr<Cursor> cursor = store->cursors.Find(js.ToUint32(args[1]));
  const std::size_t count = js.ToUint32(args[2]);
  cursor->RequireIdle();
  if (cursor->ReadFromMemory(count)) return cursor->TakeChunk(js);

  // The job destroys this guard on the JavaScript thread, whether or not the read has succeeded.
  const std::shared_ptr<void> guard(nullptr, [cursor](void*) { cursor->set_busy(false); });
  cursor->set_busy(true);
  return RunOnPool(js, store, [cursor, count, guard]() -> Job::Reply {
    cursor->ReadFromDisk(count);
    return [cursor](const Js& reply) { return cursor->TakeChunk(reply); };
  });
}

napi_value SeekCursor(const Js& js, const Arguments& args) {
  Cursor& cursor = *FindStore(js, args)->cursors.Find(js.ToUint32(args[1]));
  cursor.RequireIdle();
  cursor.Seek(StoredKey(js, args[2]));
  return js.Undefined();
}

napi_value CloseCursor(const Js& js, const Arguments& args) {
  FindStore(js, args)->cursors.Remove(js.ToUint32(args[1]));
  return js.Undefined();
}

}  // namespace beachdb::addon
