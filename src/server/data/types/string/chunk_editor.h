// Changes parts of a string in chunks (see string.h). The editor keeps the chunks that it has read,
// so a command reads and writes a chunk once, however often it changes it.
//
// Lifetime: an editor serves one command. The records and the key must outlive it.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "beachdb/result.h"
#include "types/collection.h"
#include "types/records.h"

namespace beachdb::types {

class ChunkEditor {
 public:
  // Starts an empty string, which replaces the plain string under `key` when it is saved.
  static Result<ChunkEditor> Create(Records& records, std::string_view key,
                                    std::uint64_t expires_at_ms);
  // REQUIRES: IsChunkedString(stored).
  static Result<ChunkEditor> Open(Records& records, const Record& stored);
  // Edits the chunks of a collection of any type. REQUIRES: it has a body, and its count is its
  // size in bytes.
  explicit ChunkEditor(Collection chunks)
      : chunks_(std::move(chunks)), stored_end_(chunks_.metadata.count) {}

  Collection& collection() { return chunks_; }
  const Collection& collection() const { return chunks_; }
  std::uint64_t size() const { return chunks_.metadata.count; }

  // Pads the string with zeros to at least `bytes` bytes.
  void Extend(std::uint64_t bytes);
  // Fills `out` with the bytes from `offset` on. The bytes beyond the size are zeros.
  Status Read(std::uint64_t offset, std::span<char> out);
  // Overwrites the bytes from `offset` on, and extends the string if necessary.
  Status Write(std::uint64_t offset, std::string_view bytes);
  // Returns a chunk, padded to kStringChunkBytes. The view is valid until the editor's next call.
  // Unlike Read, this keeps only a bounded number of chunks in memory.
  Result<std::string_view> ViewChunk(std::uint64_t index);
  // Returns a padded chunk for a change in place. The bytes beyond the size must stay zero.
  Result<std::span<char>> EditChunk(std::uint64_t index);
  // Stores the changes. The editor must not be used afterwards. REQUIRES: size() > 0.
  Status Save();

 private:
  struct Loaded {
    std::string bytes;  // padded to kStringChunkBytes
    bool is_changed = false;
  };

  Status Fetch(std::uint64_t index, std::string& bytes) const;
  Result<Loaded*> Load(std::uint64_t index);
  Status Store(std::uint64_t index, std::string_view bytes);

  Collection chunks_;
  std::uint64_t stored_end_;  // No record holds a byte at or after this offset.
  std::map<std::uint64_t, Loaded> loaded_;
  std::string viewed_;  // the latest result of ViewChunk that is not in `loaded_`
};

}  // namespace beachdb::types
