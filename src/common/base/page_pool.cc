#include "base/page_pool.h"

#include <algorithm>
#include <iterator>

#include "base/huge_pages.h"

namespace beachdb {
namespace {

std::span<char> MapChunk(std::size_t size) {
  char* const data = size == kHugePage ? TakeHugePage() : MapAnyPages(size);
  return {data, data != nullptr ? size : 0};
}

void FreeChunk(std::span<char> chunk) {
  if (chunk.size() == kHugePage) {
    GiveBackHugePage(chunk.data());
  } else {
    UnmapPages(chunk.data(), chunk.size());
  }
}

}  // namespace

PagePool::~PagePool() { ShrinkTo(0); }

std::span<char> PagePool::Take(std::size_t size) {
  std::span<char> chunk;
  {
    MutexLock lock(mu_);
    if (const auto place = FindLocked(size); place != kept_.end()) chunk = RemoveLocked(place);
  }
  if (chunk.empty()) return MapChunk(size);
  kept_changed_(-std::ssize(chunk));
  return chunk;
}

bool PagePool::HasKept(std::size_t size) {
  MutexLock lock(mu_);
  return FindLocked(size) != kept_.end();
}

void PagePool::SetKeepMax(std::size_t bytes) {
  keep_max_.store(bytes);
  ShrinkTo(bytes);
}

// The old chunks are freed first, so that the owner is not charged for more than keep_max_ bytes.
void PagePool::GiveBack(std::span<char> chunk) {
  bool is_kept = false;
  if (const std::size_t most = keep_max_.load(); chunk.size() <= most) {
    ShrinkTo(most - chunk.size());
    MutexLock lock(mu_);
    // Another thread may have filled the pool, or lowered its limit.
    is_kept = kept_bytes_ + chunk.size() <= keep_max_.load();
    if (is_kept) {
      kept_.push_back(chunk);
      kept_bytes_ += chunk.size();
    }
  }
  if (is_kept) {
    kept_changed_(std::ssize(chunk));
  } else {
    FreeChunk(chunk);
  }
}

PagePool::Chunks::iterator PagePool::FindLocked(std::size_t size) {
  const auto found = std::find_if(kept_.rbegin(), kept_.rend(), [size](std::span<char> chunk) {
    return chunk.size() >= size && chunk.size() - size <= size / 8;
  });
  return found == kept_.rend() ? kept_.end() : std::prev(found.base());
}

std::span<char> PagePool::RemoveLocked(Chunks::iterator place) {
  const std::span<char> chunk = *place;
  kept_.erase(place);
  kept_bytes_ -= chunk.size();
  return chunk;
}

void PagePool::ShrinkTo(std::size_t bytes) {
  for (;;) {
    std::span<char> chunk;
    {
      MutexLock lock(mu_);
      if (kept_bytes_ <= bytes) return;
      chunk = RemoveLocked(kept_.begin());
    }
    FreeChunk(chunk);
    kept_changed_(-std::ssize(chunk));
  }
}

}  // namespace beachdb
