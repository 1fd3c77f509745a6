// Packs consecutive entries of a stream into a node. A node is a listpack with these elements:
//
//   node  = live entries, deleted entries, count, field*, 0, entry*
//   entry = flags, ms, sequence, (value* | count, (field, value)*), the number of these elements
//
// The ID of an entry is relative to the ID of the node. An entry that has the same fields as the
// node stores only its values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "rdb/format.h"

namespace beachdb::rdb {

// Returns whether a node with this string makes servers before Redis 8.8 and Valkey 9.1 abort. No
// encoding of its length suits all servers (see docs/internals/formats/rdb.md).
inline bool AbortsOlderServers(std::string_view text) {
  return text.size() == 16'378 || text.size() == 2'097'146 || text.size() == 268'435'450;
}

class StreamNode {
 public:
  // Names and values alternate in `fields`. REQUIRES: `fields` is not empty, and IDs increase.
  void Add(StreamId id, std::span<const std::string_view> fields);
  bool empty() const { return entries_ == 0; }
  // The limits are the defaults of Redis.
  bool is_full() const { return entries_ >= 100 || elements_.size() >= 4096; }
  StreamId id() const { return id_; }
  // Returns the listpack, and makes the node empty.
  std::string Finish();

 private:
  void AddInteger(std::uint64_t integer);
  void AddText(std::string_view text);

  StreamId id_;
  std::vector<std::string> names_;
  std::uint64_t entries_ = 0;
  std::string elements_;  // all but the first, which is not known yet
  std::size_t element_count_ = 0;
};

}  // namespace beachdb::rdb
