#include "types/count_tree/count_node.h"

#include <utility>

#include "base/check.h"
#include "base/coding.h"

namespace beachdb::types {
namespace {

// Behaves like GetVarint64. Nearly all numbers of a node have one or two bytes. The copies for the
// other cases let the compiler keep the arguments in registers.
inline bool GetNodeNumber(std::string_view& in, std::uint64_t& number) {
  const auto byte = [&in](std::size_t i) -> std::uint64_t {
    return static_cast<unsigned char>(in[i]);
  };
  if (!in.empty() && byte(0) < 0x80) {
    number = byte(0);
    in.remove_prefix(1);
    return true;
  }
  if (in.size() >= 2 && byte(1) < 0x80 && byte(1) != 0) {
    number = (byte(0) & 0x7f) | byte(1) << 7;
    in.remove_prefix(2);
    return true;
  }
  std::string_view rest = in;
  std::uint64_t large = 0;
  const bool is_valid = GetVarint64(rest, large);
  in = rest;
  number = large;
  return is_valid;
}

}  // namespace

bool CountNode::Decode(std::string labels, std::string_view counts, std::uint64_t total,
                       std::size_t height) {
  labels_ = std::move(labels);
  total_ = total;
  std::uint64_t omitted = 0;
  if (!GetNodeNumber(counts, omitted)) return false;
  std::size_t size = 0;
  const std::size_t labels_size = labels_.size();
  for (std::string_view in = labels_; !in.empty(); ++size) {
    std::uint64_t label_size = 0, id = 0, count = 0;
    if (size == kMaxChildren || !GetNodeNumber(in, label_size) || label_size > in.size())
      return false;
    const auto label_offset = static_cast<std::uint32_t>(labels_size - in.size());
    in.remove_prefix(label_size);
    if (height > 0 && (!GetNodeNumber(in, id) || id == 0)) return false;
    if (size != omitted && (!GetNodeNumber(counts, count) || count == 0 || count >= total))
      return false;
    total -= count;
    slots_[size] = {label_offset, static_cast<std::uint32_t>(label_size), count, id};
  }
  if (omitted >= size || total == 0 || !counts.empty()) return false;
  size_ = size;
  omitted_ = omitted;
  slots_[omitted_].count = total;
  return true;
}

void CountNode::Assign(std::span<const Child> children, std::size_t changed) {
  CHECK(children.size() <= kMaxChildren);
  labels_.clear();
  size_ = 0;
  total_ = 0;
  omitted_ = changed;
  for (const Child& child : children) {
    PutLengthPrefixed(labels_, child.label);
    slots_[size_++] = {static_cast<std::uint32_t>(labels_.size() - child.label.size()),
                       static_cast<std::uint32_t>(child.label.size()), child.count, child.id};
    if (child.id != 0) PutVarint64(labels_, child.id);
    total_ += child.count;
  }
}

std::vector<CountNode::Child> CountNode::Children() const {
  std::vector<Child> children;
  children.reserve(size_ + 1);
  for (std::size_t i = 0; i < size_; ++i)
    children.push_back({std::string(label(i)), count(i), child_id(i)});
  return children;
}

void CountNode::EncodeCounts(std::string& out) const {
  constexpr std::size_t kMaxVarintSize = 10;
  char buffer[kMaxChildren * kMaxVarintSize];
  char* end = StoreVarint64(buffer, omitted_);
  for (std::size_t i = 0, size = size_, omitted = omitted_; i < size; ++i) {
    if (i != omitted) end = StoreVarint64(end, count(i));
  }
  out.append(buffer, static_cast<std::size_t>(end - buffer));
}

bool CountNode::SetCount(std::size_t i, std::uint64_t count) {
  total_ += count - std::exchange(slots_[i].count, count);
  return std::exchange(omitted_, i) != i;
}

std::size_t CountNode::FindLabel(std::string_view key) const {
  std::size_t low = 0;
  for (std::size_t high = size_; high - low > 1;) {
    const std::size_t middle = (low + high) / 2;
    (label(middle) <= key ? low : high) = middle;
  }
  return low;
}

}  // namespace beachdb::types
