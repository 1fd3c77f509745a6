// A temporary list of distinct names with scores, which holds an operand or the result of set
// algebra. It needs about 24 bytes for each member besides the name, and up to 22 more once it is
// searched. Its work and memory count against the limits of the command.
//
// Lifetime: the records must outlive the pool.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory_resource>
#include <optional>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "types/records.h"

namespace beachdb::service {

class MemberPool {
 public:
  struct Member {
    std::string_view name;
    double score = 0;
  };
  // The least work of appending or finding a member.
  static constexpr std::uint64_t kMemberWork = 48;

  explicit MemberPool(types::Records& records) : records_(records) {}

  const std::deque<Member>& members() const { return members_; }
  std::size_t size() const { return members_.size(); }
  // Returns the total size of the names.
  std::size_t name_bytes() const { return name_bytes_; }
  // Returns the memory that the pool uses.
  std::size_t bytes() const {
    return name_bytes_ + size() * sizeof(Member) + slots_.size() * sizeof(Slot);
  }
  double& score(std::size_t position) { return members_[position].score; }

  // Adds a copy of the name at the end. REQUIRES: the name is absent.
  Status Append(std::string_view name, double score);
  // Returns the position of the name, or nullopt if it is absent.
  Result<std::optional<std::size_t>> Find(std::string_view name);
  // Sorts the members as a sorted set does.
  Status SortByScore();
  // Removes all members. Their memory can be used again without another charge.
  void Clear();

 private:
  struct Slot {
    std::uint32_t hash = 0;
    std::uint32_t number = 0;  // the position of the member plus 1, or 0 in a free slot
  };

  // Counts the memory in use plus `more` bytes, as far as they exceed the earlier maximum.
  Status HoldWith(std::size_t more);
  std::uint32_t HashOf(std::string_view name) const;
  void Place(Slot slot);
  // Adds the members that were appended since the last search to the hash table.
  Status IndexNewMembers();
  void DropIndex();

  types::Records& records_;
  std::pmr::monotonic_buffer_resource names_;
  std::deque<Member> members_;
  std::size_t name_bytes_ = 0;
  std::size_t held_bytes_ = 0;
  // A hash table with linear probing over the first `indexed_` members. Its size is a power of two.
  std::vector<Slot> slots_;
  std::size_t indexed_ = 0;
  // The seed of a large table is random, so that no client can choose names that collide.
  std::uint64_t seed_ = 0;
};

}  // namespace beachdb::service
