#include "sstable/block_batch.h"

#include <optional>
#include <utility>

#include "base/check.h"

namespace beachdb {

std::size_t BlockBatch::Add(BlockLoader& table, const BlockPlace& block) {
  for (std::size_t place = 0; place < count_; ++place) {
    if (items_[place].table == &table && items_[place].where.number == block.number) return place;
  }
  CHECK(count_ < kBlocksMax);
  items_[count_].table = &table;
  items_[count_].where = block;
  return count_++;
}

Result<BlockRef> BlockBatch::Take(std::size_t place) {
  Item& item = items_[place];
  const BlockCache& cache = item.table->cache();
  if (!std::exchange(item.taken, true)) {
    cache.CountMiss();
  } else if (item.block.ok()) {
    cache.CountHit(*item.block.value().block());
  }
  return item.block;
}

CoveringRange BlockBatch::RangeOf(const Item& item) {
  const BlockHandle handle = item.where.handle;
  return {item.table->file(), handle.offset, handle.size};
}

void BlockBatch::Read() {
  std::optional<ReadBuffer> buffer;  // allocated only if a file requires aligned reads (direct I/O)
  Round round;
  for (Item& item : Items()) {
    Status possible = item.table->CheckSize(item.where);
    if (memory_only_ && item.table->file().alignment() != 1)
      possible = Error(Code::kBusy, "direct reads bypass the page cache");
    if (possible.ok()) possible = LoadLimit::Take(limit_, item.where.handle.size);
    if (!possible.ok()) {
      item.block = possible.error();
      continue;
    }
    // ReadCached could wait for a page that the kernel has evicted a moment ago.
    if (memory_only_) {
      Start(item, RangeOf(item), nullptr, round);
      continue;
    }
    if (BlockRef block = item.table->ReadCached(item.where, limit_)) {
      item.block = std::move(block);
      continue;
    }
    const CoveringRange range = RangeOf(item);
    if (item.table->file().alignment() == 1) {
      item.table->CountSingleRead();
      Start(item, range, nullptr, round);
      continue;
    }
    if (range.size > kReadBufferSize) {
      item.block = item.table->Read(item.where, limit_);
      continue;
    }
    if (!buffer.has_value()) buffer.emplace();
    if (round.used + range.size > kReadBufferSize) Finish(round);
    Start(item, range, buffer->data() + round.used, round);
    round.used += range.size;
  }
  Finish(round);
  if (fill_cache_) Publish();
}

void BlockBatch::Start(Item& item, const CoveringRange& range, char* memory, Round& round) const {
  item.memory = memory;
  if (memory == nullptr) {
    item.block = item.table->AllocateStored(item.where);
    memory = item.block.value().block()->mutable_data();
  }
  round.items[round.count] = &item;
  round.requests[round.count++] = {.file = &item.table->file(),
                                   .offset = range.begin,
                                   .out = {memory, range.size},
                                   .memory_only = memory_only_};
}

void BlockBatch::Finish(Round& round) {
  fs_.ReadMany({round.requests.data(), round.count});
  for (std::size_t i = 0; i < round.count; ++i) {
    Item& item = *round.items[i];
    const Result<std::size_t>& got = round.requests[i].got;
    if (item.memory == nullptr) {
      item.block = item.table->Adopt(item.where, std::move(item.block).value(), got, limit_);
    } else {
      item.block = item.table->Copy(item.where, RangeOf(item), item.memory, got, limit_);
    }
  }
  round.count = 0;
  round.used = 0;
}

void BlockBatch::Publish() {
  for (Item& item : Items()) {
    if (!item.block.ok()) continue;
    item.block =
        item.table->Offer(item.where, std::move(item.block).value(), CachePriority::kNormal);
  }
}

}  // namespace beachdb
