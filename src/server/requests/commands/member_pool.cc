#include "commands/member_pool.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/hash.h"
#include "base/try.h"

namespace beachdb::service {

Status MemberPool::HoldWith(std::size_t more) {
  const std::size_t needed = bytes() + more;
  if (needed <= held_bytes_) return OkStatus();
  return records_.Hold(needed - std::exchange(held_bytes_, needed));
}

Status MemberPool::Append(std::string_view name, double score) {
  RETURN_IF_ERROR(records_.Spend(kMemberWork + name.size()));
  RETURN_IF_ERROR(HoldWith(sizeof(Member) + name.size()));
  char* const copy = static_cast<char*>(names_.allocate(std::max<std::size_t>(name.size(), 1), 1));
  members_.push_back({{copy, name.copy(copy, name.size())}, score});
  name_bytes_ += name.size();
  return OkStatus();
}

std::uint32_t MemberPool::HashOf(std::string_view name) const {
  return static_cast<std::uint32_t>(XXH3_64bits_withSeed(name.data(), name.size(), seed_));
}

void MemberPool::Place(Slot slot) {
  const std::size_t mask = slots_.size() - 1;
  std::size_t i = slot.hash & mask;
  while (slots_[i].number != 0) i = (i + 1) & mask;
  slots_[i] = slot;
}

// The limit on work keeps the number of members far below 2^32.
Status MemberPool::IndexNewMembers() {
  constexpr std::size_t kSlotsMin = 64;
  // A random seed can cost a system call, and collisions in a small table do no harm.
  constexpr std::size_t kUnseededMembersMax = 256;
  if (seed_ == 0 && size() > kUnseededMembersMax) {
    seed_ = records_.random().Next() | 1;
    DropIndex();
  }
  if (const std::size_t needed = std::max(kSlotsMin, size() + size() / 3); needed > slots_.size()) {
    RETURN_IF_ERROR(HoldWith(std::bit_ceil(needed) * sizeof(Slot)));
    const std::vector<Slot> old = std::exchange(slots_, std::vector<Slot>(std::bit_ceil(needed)));
    for (const Slot slot : old)
      if (slot.number != 0) Place(slot);
  }
  for (; indexed_ < size(); ++indexed_)
    Place({HashOf(members_[indexed_].name), static_cast<std::uint32_t>(indexed_ + 1)});
  return OkStatus();
}

Result<std::optional<std::size_t>> MemberPool::Find(std::string_view name) {
  RETURN_IF_ERROR(records_.Spend(kMemberWork + name.size() / 8));
  RETURN_IF_ERROR(IndexNewMembers());
  const std::uint32_t hash = HashOf(name);
  const std::size_t mask = slots_.size() - 1;
  for (std::size_t i = hash & mask; slots_[i].number != 0; i = (i + 1) & mask) {
    const std::size_t position = slots_[i].number - 1;
    if (slots_[i].hash == hash && members_[position].name == name) return std::optional(position);
  }
  return std::optional<std::size_t>();
}

void MemberPool::DropIndex() {
  slots_ = std::vector<Slot>();
  indexed_ = 0;
}

Status MemberPool::SortByScore() {
  constexpr std::uint64_t kWorkPerComparison = 8;
  const auto is_before = [](const Member& a, const Member& b) {
    return a.score != b.score ? a.score < b.score : a.name < b.name;
  };
  DropIndex();
  if (std::is_sorted(members_.begin(), members_.end(), is_before)) return OkStatus();
  const auto passes = static_cast<std::uint64_t>(std::bit_width(size()));
  RETURN_IF_ERROR(records_.Spend((size() * kWorkPerComparison + name_bytes_ / 16) * passes));
  std::sort(members_.begin(), members_.end(), is_before);
  return OkStatus();
}

void MemberPool::Clear() {
  DropIndex();
  members_.clear();
  names_.release();
  name_bytes_ = 0;
}

}  // namespace beachdb::service
