// Looks up one key in one table, in several steps. Each step prefetches the memory that the next
// step needs. A caller with many keys runs each step for all keys before it starts the next step,
// so that their CPU cache misses overlap.
//
//   Aim          Searches the index for the block number.
//   AskForBlock  Finds the block in the cache. If it is not there, the caller uses Miss and Take.
//   AskForEntry  Searches the block's key prefixes for the entry.
//   Finish       Reads the entry and returns the result.
//
// Thread safety: not thread-safe.
// REQUIRES: the caller holds one EpochGuard across all steps, unless it calls Pin. The table and
// the key must outlive the probe.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "base/try.h"
#include "cache/block_cache.h"
#include "sstable/block_batch.h"
#include "sstable/data_block.h"
#include "sstable/table.h"

namespace beachdb {

class TableProbe {
 public:
  // Returns false if the lookup should first read a part of the table's index or filter. The caller
  // must then use Table::Get, or GetCached and GetFromFile, instead of the remaining steps.
  // `key_hash` is the Hash64 of `key`.
  [[nodiscard]] bool Aim(Table& table, std::string_view key, std::uint64_t key_hash,
                         Seqno snapshot) {
    table_ = &table;
    key_ = key;
    trailer_ = table.StoredTrailer(SeekTrailer(snapshot));
    pin_ = BlockRef();
    unfiltered_ = false;
    if (table.blocks_.parts() != nullptr) [[unlikely]]
      return AimInParts(key_hash);
    where_.number = table.blocks_.index_.Find(key, trailer_);
    __builtin_prefetch(&table.blocks_.slots_[where_.number]);
    return true;
  }
  // Returns whether the block that Aim selected is in the block cache. If it is, the function also
  // prefetches the start of the block into the CPU cache.
  bool AskForBlock() {
    block_ = table_->blocks_.Peek(where_.number);
    if (block_ == nullptr) return false;
    DataBlock::Prefetch(block_->data());
    return true;
  }
  bool missing() const { return block_ == nullptr; }
  // Keeps the table and the block in memory, so that the lookup can continue after the caller has
  // released its EpochGuard. Takes a reference to the block if the block is cached, and returns a
  // reference to the table. The caller must hold the returned reference while it releases its
  // EpochGuard and takes a new one.
  std::shared_ptr<Table> Pin() {
    if (!missing()) {
      table_->blocks_.cache().CountHit(*block_);
      pin_ = BlockRef(block_);
    }
    return table_->shared_from_this();
  }
  // Miss and Take handle a block that is not cached. Miss adds the block to the reads in `batch`.
  // After the caller has called batch.Read(), Take gets the block from the batch, or returns the
  // read error.
  void Miss(BlockBatch& batch) {
    BlockLoader& blocks = table_->blocks_;
    if (blocks.parts() == nullptr) where_ = blocks.ResidentPlace(where_.number);
    place_ = batch.Add(blocks, where_);
  }
  Status Take(BlockBatch& batch) {
    ASSIGN_OR_RETURN(pin_, batch.Take(place_));
    block_ = pin_.block();
    return OkStatus();
  }
  // Finds the position of the key's entry in the data block, and prefetches that entry into the CPU
  // cache.
  // REQUIRES: AskForBlock or Take has provided the block.
  void AskForEntry() {
    if (!pin_) table_->blocks_.cache().CountHit(*block_);
    data_ = DataBlock(block_->data());
    entry_ = data_.Aim(key_);
  }
  // Returns true and fills `hit` if the key was found, like Table::Get.
  bool Finish(TableHit* hit) {
    const bool found = table_->FindIn(data_, entry_, key_, trailer_, block_, hit);
    if (unfiltered_) [[unlikely]]
      NoteUnfiltered(found, hit);
    if (found) hit->pin = std::move(pin_);
    return found;
  }

 private:
  bool AimInParts(std::uint64_t key_hash);
  void NoteUnfiltered(bool found, TableHit* hit);

  Table* table_ = nullptr;
  std::string_view key_;
  std::uint64_t trailer_ = 0;
  BlockPlace where_;         // for a resident index, the handle is set only by Miss
  bool unfiltered_ = false;  // true if the key's part of the filter was not cached
  CachedBlock* block_ = nullptr;
  BlockRef pin_;           // keeps block_ in memory; set by Take or Pin
  std::size_t place_ = 0;  // position of the uncached block in the BlockBatch passed to Miss
  DataBlock data_;
  std::uint32_t entry_ = 0;
};

}  // namespace beachdb
