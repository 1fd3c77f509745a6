// Keeps the decoded state of a few bodies from one command to the next, so that a run of commands
// on one collection does not read and decode the same records again and again.
//
// A command takes the state out of the cache, keeps it in step with its own writes, and puts it
// back after its last write to the body. The owner of the cache reports every write, and clears the
// cache when it undoes writes. A state in the cache therefore always matches the records.
// Reads of a snapshot may share a cache too, and put the state back when they have used it.
//
// Thread safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

namespace beachdb::types {

// Each type of collection derives its own state from this class, and limits its size.
class BodyState {
 public:
  virtual ~BodyState() = default;
};

class BodyCache {
 public:
  static constexpr std::size_t kBodiesMax = 8;

  // Removes the state of the body `id` from the cache, and returns it. Returns null if there is
  // none.
  std::unique_ptr<BodyState> Take(std::uint64_t id);
  // Stores the state of the body `id`. A full cache drops the state that was stored first.
  void Put(std::uint64_t id, std::unique_ptr<BodyState> state);

  // Drop the state of each body that a write to `key`, or to the keys in [from, to), changes.
  void NoteWrite(std::string_view key) {
    if (!entries_.empty()) DropBodyOf(key);
  }
  void NoteRangeDelete(std::string_view from, std::string_view to);
  void Clear() { entries_.clear(); }

 private:
  struct Entry {
    std::uint64_t id;
    std::unique_ptr<BodyState> state;
  };

  void DropBodyOf(std::string_view key);

  std::vector<Entry> entries_;  // the oldest first
};

}  // namespace beachdb::types
