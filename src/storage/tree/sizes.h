// Derives sizes and limits from the options of a database.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "beachdb/options.h"
#include "compaction/level_shape.h"
#include "wal/log_format.h"

namespace beachdb {

inline constexpr std::size_t kMemTableMin = 64u << 10;

// Returns Options::write_buffer, reduced to its largest share of a memory budget of `budget` bytes.
inline std::size_t WriteBufferWithin(const Options& options, std::size_t budget) {
  return std::min(options.write_buffer, budget / 4);
}

// Returns the share of a memory budget that the indexes and filters of open tables may use.
inline std::size_t TableMemoryMax(std::size_t budget) { return budget / 2; }

// Returns the size in bytes at which a memtable is full, which is half of Options::write_buffer.
// Compared with using the whole buffer, flushes are half as large and twice as frequent. Memory is
// therefore freed sooner, and disk writes are spread more evenly.
inline std::size_t MemTableBytes(const Options& options) {
  return std::max(options.write_buffer / 2, kMemTableMin);
}

// Returns the usual capacity of a WAL file, in bytes. The file must hold the data of one memtable
// plus the overhead of the WAL format, which is proportionally largest for small entries.
inline std::uint64_t LogCapacity(const Options& options) {
  const std::uint64_t full = MemTableBytes(options);
  return kLogDataStart + full + full / 2 + std::min<std::uint64_t>(full, 1u << 20);
}

// Returns a generous estimate of the disk space needed to flush a memtable of `bytes` bytes. The
// entries themselves take less space in a table than in a memtable. The estimate adds space for the
// index and for the framing of each block. A constant covers the table's footer, the manifest edit,
// and one more small table for deletions that follow.
inline std::uint64_t FlushBytes(const Options& options, std::uint64_t bytes) {
  constexpr std::uint64_t kBlockFraming = 96;
  constexpr std::uint64_t kConstant = 32u << 10;
  return bytes + bytes / 8 + bytes / options.block_size * kBlockFraming + kConstant;
}

// The smallest reserve that is useful on a full disk (space_reserve.h). It holds the WAL file of
// some deletions, their table, and the edits and events of their flush.
inline constexpr std::uint64_t kReserveBytesMin = 256u << 10;

// Returns the normal size of the disk space that is reserved for flushing on a full disk
// (space_reserve.h). An unusually large batch can enlarge the reserve, which shrinks back to this
// size after that batch is flushed. The size is enough to flush the active memtable and two
// immutable ones, so a steady load never has to resize the reserve file.
inline std::uint64_t ReserveKept(const Options& options) {
  return std::max(LogCapacity(options), 3 * FlushBytes(options, MemTableBytes(options) / 8 * 9));
}

// Returns the size in bytes from which a value is moved to a value table. Two values of half a
// block never share a block anyway.
inline std::size_t LargeValueBytes(const Options& options) {
  return std::max<std::size_t>(options.block_size / 2, 2u << 10);
}

// Returns how many bytes of large values a job leaves in the tree, so that it does not create a
// tiny value table.
inline std::uint64_t InlineLargeBytes(const Options& options) {
  return std::min<std::uint64_t>(options.table_size / 32, 1u << 20);
}

inline CompactionLimits CompactionLimitsOf(const Options& options) {
  CompactionLimits limits;
  limits.table_size = options.table_size;
  limits.move_level0 = options.compression == Compression::kNone;
  limits.move_to_bottom = options.compression == options.bottom_compression;
  // Set the target size of the level below level 0 to the size that level 0 has when it is due for
  // compaction. A compaction of level 0 then rewrites only about one existing byte for each new
  // byte.
  limits.base_size = std::max<std::uint64_t>(
      options.table_size,
      std::uint64_t{MemTableBytes(options)} * static_cast<std::uint64_t>(limits.level0_files));
  return limits;
}

}  // namespace beachdb
