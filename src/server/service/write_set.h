// What one turn of the sequencer has written and is not in the database yet: a layer of the overlay
// that its later commands read, and in the end one batch, which the engine takes or refuses whole.
//
// It is a list of changes, so a command that fails is undone by cutting it. The index over that
// list is made when somebody reads: blind writes pay for none.
//
// Thread safety: the sequencer's alone. Lifetime: the bytes of a change outlive it; Keep sees to
// that.
#pragma once

#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <functional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "beachdb/write_batch.h"
#include "service/range_index.h"
#include "service/watches.h"

namespace beachdb::service {

struct Change {
  enum class What : std::uint8_t {
    kPut,
    kDelete,
    kDeleteRange,  // the value is its end
    kPublish,      // the key is a channel: told when the turn is committed
    kSync,         // all that was written before becomes durable
  };
  What what = What::kPut;
  std::string_view key = {};
  std::string_view value = {};
  std::uint64_t expires_at_ms = 0;  // 0: never
};

class WriteSet {
 public:
  struct Mark {
    std::size_t changes = 0;
    std::size_t watch_steps = 0;
    std::size_t hooks = 0;
  };

  // The side effect of a command outside the database. Either function may be empty.
  struct Hook {
    std::function<void()> on_commit = {};
    std::function<void()> on_rollback = {};
  };

  WriteSet(Watches& watches, Budget& budget) : watches_(watches), charge_(budget) {}

  // Charges memory that the turn is about to allocate. The first kFreeBytes are never refused.
  Status Reserve(std::size_t bytes);
  void AddHook(Hook hook) { hooks_.push_back(std::move(hook)); }
  void RunCommitHooks();
  Status WatchKey(Watch& watch, std::string_view key, Watches::KeyState state) {
    return watches_.Add(watch, key, state, watch_log_);
  }
  // Returns an empty string that lives as long as the turn.
  std::string& NewBuffer() { return kept_.emplace_front(); }
  bool IsNewestBuffer(std::string_view bytes) const {
    return !kept_.empty() && kept_.front().data() == bytes.data();
  }
  void Add(const Change& change);
  std::string_view Keep(std::string_view bytes) { return kept_.emplace_front(bytes); }
  // The latest change of the key, in this turn or one below; nullptr: the database knows.
  const Change* Find(std::string_view key);

  Mark mark() const { return {changes_.size(), watch_log_.size(), hooks_.size()}; }
  void Rewind(Mark mark);

  const std::vector<Change>& changes() const { return changes_; }
  std::size_t bytes() const { return bytes_; }  // that were added, undone or not
  // Adds its changes to the batch.
  Status WriteTo(WriteBatch& batch) const;

  WriteSet* below = nullptr;  // the turn before it, until that is applied

 private:
  static constexpr std::size_t kNone = SIZE_MAX;
  static constexpr std::size_t kFreeBytes = 8u << 20;
  void Index();

  Watches& watches_;
  Watches::Log watch_log_;
  std::vector<Hook> hooks_;
  Charge charge_;
  std::size_t reserved_ = 0;
  std::vector<Change> changes_;
  std::size_t bytes_ = 0;
  std::forward_list<std::string> kept_;
  // Of the changes that are indexed.
  std::unordered_map<std::string_view, std::size_t> latest_;
  std::vector<std::size_t> replaced_;  // for each: the change of its key before it, or kNone
  RangeIndex ranges_;
};

}  // namespace beachdb::service
