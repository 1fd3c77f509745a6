// A CachedBlock is a header followed by the block's bytes, in one allocation. A BlockRef is a
// counted reference to it.
//
// The header fills half a cache line and the bytes follow immediately. Marking a block as used
// therefore touches a cache line that a search in the block reads anyway.
//
// Both classes can be shared between threads, because the bytes are immutable once the block is
// published and the reference count is atomic. A block is freed when neither a BlockRef nor the
// cache refers to it. After evicting a block, the cache keeps its reference until all readers that
// might have found the block have released their EpochGuard.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

namespace beachdb {

enum class CachePriority : std::uint8_t {
  kNormal,  // the block is evicted if it goes unused for a whole pass of the CLOCK algorithm
  kScan,  // the block is evicted first, so that large scans do not displace frequently used blocks
  kPart,  // the block is a part of an index or filter, and is kept longer than data blocks
};

class CachedBlock {
 public:
  CachedBlock(const CachedBlock&) = delete;
  CachedBlock& operator=(const CachedBlock&) = delete;

  std::string_view bytes() const { return {data(), size_}; }
  const char* data() const { return reinterpret_cast<const char*>(this) + sizeof(CachedBlock); }
  // Returns how many bytes of the memory budget a block of `size` bytes uses.
  static std::size_t FootprintOf(std::size_t size);
  // Returns a writable pointer to the block's bytes. The caller may modify them only before it
  // inserts the block into the cache or shares it with another thread.
  char* mutable_data() { return reinterpret_cast<char*>(this) + sizeof(CachedBlock); }

 private:
  friend class BlockCache;
  friend class BlockRef;
  friend class ClockRing;

  CachedBlock(std::uint32_t size, bool in_chunk) : size_(size), in_chunk_(in_chunk) {}
  ~CachedBlock() = default;

  static CachedBlock* New(std::size_t size);
  static void Free(CachedBlock* block);

  std::size_t Footprint() const { return FootprintOf(size_); }

  // Marks the block as recently used, for CLOCK eviction. The write is skipped if used_ is already
  // set, because each write would invalidate the CPU cache line on all other cores that read this
  // block.
  void MarkUsed() {
    if (!used_.load(std::memory_order_relaxed)) used_.store(true, std::memory_order_relaxed);
  }
  // Clears the used bit and returns its previous value.
  bool TakeUsed() {
    if (!used_.load(std::memory_order_relaxed)) return false;
    used_.store(false, std::memory_order_relaxed);
    return true;
  }

  void Ref() { refs_.fetch_add(1, std::memory_order_relaxed); }
  void Unref() {
    if (refs_.fetch_sub(1, std::memory_order_acq_rel) == 1) Free(this);
  }

  std::atomic<std::uint32_t> refs_{1};
  std::uint32_t frame_ = 0;  // the block's index in its ClockRing; guarded by the cache's mutex
  const std::uint32_t size_;
  std::atomic<bool> used_{false};
  // Identifies the ClockRing that holds the block. The cache's mutex guards this field.
  CachePriority priority_ = CachePriority::kNormal;
  // True if the block's memory is part of a huge page. BlockMemory::Delete needs to know this.
  const bool in_chunk_;
  // The cache's mutex guards this union.
  union {
    // while the block is cached, the address of the table's pointer to this block
    std::atomic<CachedBlock*>* slot_ = nullptr;
    CachedBlock* next_;  // after eviction, the next block in the list to free
  };
  // The object to notify when a pointer that BlockRef::Leak returned for this block is released.
  std::atomic<void*> keeper_{nullptr};
};
static_assert(sizeof(CachedBlock) == 32);

// A counted reference that keeps a block in memory. It can be moved and copied.
class BlockRef {
 public:
  BlockRef() = default;
  // Takes a new reference to `block`. The caller must still hold the EpochGuard under which it
  // found the block.
  explicit BlockRef(CachedBlock* block) : block_(block) {
    if (block_ != nullptr) block_->Ref();
  }
  BlockRef(const BlockRef& other) : BlockRef(other.block_) {}
  BlockRef(BlockRef&& other) noexcept : block_(std::exchange(other.block_, nullptr)) {}
  BlockRef& operator=(BlockRef other) noexcept {
    std::swap(block_, other.block_);
    return *this;
  }
  ~BlockRef() {
    if (block_ != nullptr) block_->Unref();
  }

  explicit operator bool() const { return block_ != nullptr; }
  // The following accessors require a non-empty reference.
  std::string_view bytes() const { return block_->bytes(); }
  CachedBlock* block() const { return block_; }

  // Converts this reference to an opaque pointer. The block stays in memory until the caller passes
  // that pointer to ReleaseLeaked. Handles in the public API store such pointers, because public
  // headers cannot use the block types.
  //
  // `keeper` is an object that the caller wants to notify when it releases the pointer. The caller
  // can retrieve it with KeeperOf(pointer). The block has only one field for `keeper`, so all calls
  // for the same block must pass the same object.
  void* Leak(void* keeper) && {
    block_->keeper_.store(keeper, std::memory_order_relaxed);
    return std::exchange(block_, nullptr);
  }
  static void* KeeperOf(void* leaked) {
    return static_cast<CachedBlock*>(leaked)->keeper_.load(std::memory_order_relaxed);
  }
  static void ReleaseLeaked(void* block) { static_cast<CachedBlock*>(block)->Unref(); }

 private:
  friend class BlockCache;
  // Returns a BlockRef that takes over the caller's reference without incrementing the count.
  static BlockRef Adopt(CachedBlock* block) {
    BlockRef ref;
    ref.block_ = block;
    return ref;
  }

  CachedBlock* block_ = nullptr;
};

}  // namespace beachdb
