#include "base/counter.h"

#include <memory>
#include <new>

namespace beachdb {

Counter::~Counter() {
  for (const std::atomic<Block*>& block : later_) delete block.load(std::memory_order_acquire);
}

Counter::Cell* Counter::LaterCellOf(std::size_t number) {
  if (number >= kThreadsMax) return nullptr;
  std::atomic<Block*>& slot = later_[number / kBlockCells - 1];
  Block* block = slot.load(std::memory_order_acquire);
  if (block == nullptr) {
    // Destructors update counters, so a lack of memory must not throw.
    std::unique_ptr<Block> made(new (std::nothrow) Block);
    if (made == nullptr) return nullptr;
    if (slot.compare_exchange_strong(block, made.get())) block = made.release();
  }
  return &(*block)[number % kBlockCells];
}

std::uint64_t Counter::AddBeyondFirstBlock(std::size_t number, std::uint64_t n) {
  Cell* const own = LaterCellOf(number);
  return own != nullptr ? own->AddAsOwner(n)
                        : shared_.value.fetch_add(n, std::memory_order_release) + n;
}

std::uint64_t Counter::Sum() const {
  std::uint64_t sum = shared_.value.load(std::memory_order_acquire);
  const auto include = [&sum](const Block& block) {
    for (const Cell& cell : block) sum += cell.value.load(std::memory_order_acquire);
  };
  include(first_);
  for (const std::atomic<Block*>& slot : later_) {
    if (const Block* const block = slot.load(std::memory_order_acquire)) include(*block);
  }
  return sum;
}

}  // namespace beachdb
