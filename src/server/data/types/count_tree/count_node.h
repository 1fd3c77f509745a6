// One node of a count tree. See docs/internals/formats/collections-count-tree.md.
//
//   labels = (length-prefixed label, varint ID of the child unless the child is a leaf)...
//   counts = varint index of the omitted count, (varint count of each other child)...
//
// A node omits the count of the child that changed last, because it follows from the node's total,
// which the parent knows. So repeated changes of one leaf, such as pops, write no node at all.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace beachdb::types {

class CountNode {
 public:
  static constexpr std::size_t kMaxChildren = 64;

  // A child in the form in which it is edited.
  struct Child {
    std::string label;
    std::uint64_t count = 0;
    std::uint64_t id = 0;  // 0 for a leaf
  };

  // Decodes both records of a node with `total` elements. A node of height 0 has leaves as its
  // children. Returns false if the bytes are malformed.
  bool Decode(std::string labels, std::string_view counts, std::uint64_t total, std::size_t height);
  // Replaces the children. REQUIRES: there are at most kMaxChildren, and `changed` is one of them.
  void Assign(std::span<const Child> children, std::size_t changed);
  std::vector<Child> Children() const;

  const std::string& encoded_labels() const { return labels_; }
  void EncodeCounts(std::string& out) const;

  std::size_t size() const { return size_; }
  std::uint64_t total() const { return total_; }
  std::uint64_t count(std::size_t i) const { return slots_[i].count; }
  std::uint64_t child_id(std::size_t i) const { return slots_[i].id; }
  std::string_view label(std::size_t i) const {
    return {labels_.data() + slots_[i].label_offset, slots_[i].label_size};
  }

  // Changes the count of a child. Returns whether that changes the encoded counts.
  bool SetCount(std::size_t i, std::uint64_t count);
  // Returns the last child whose label is at most `key`, or the first child if there is none.
  std::size_t FindLabel(std::string_view key) const;

 private:
  struct Slot {
    std::uint32_t label_offset;
    std::uint32_t label_size;
    std::uint64_t count;
    std::uint64_t id;
  };

  std::string labels_;
  std::size_t size_ = 0;
  std::size_t omitted_ = 0;
  std::uint64_t total_ = 0;
  std::array<Slot, kMaxChildren> slots_ = {};
};

}  // namespace beachdb::types
