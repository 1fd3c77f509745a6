// Reads a string in either of its layouts. A plain string is an unmarked record with the string's
// bytes. A string in chunks is a collection of Type::kString, whose count is its size in bytes. See
// docs/internals/formats/collections-string.md.
//
// Invariants of a string in chunks:
//   1. Chunk i holds the bytes from i * kStringChunkBytes on, without its trailing zeros.
//   2. A chunk that consists of zeros has no record.
//   3. No chunk reaches beyond the size, so a string grows without a change to its body.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "types/collection.h"
#include "types/records.h"

namespace beachdb::types {

// A chunk is too small for a value table, so a read of a chunk needs only one lookup.
inline constexpr std::size_t kStringChunkBytes = 1024;

// Returns whether the record is the metadata of a string in chunks.
inline bool IsChunkedString(const Record& record) {
  return record.is_metadata && TypeOfMetadata(record.value) == Type::kString;
}
// Returns whether clients see the record as a string, whatever its layout.
inline bool IsString(const Record& record) {
  return !record.is_metadata || IsChunkedString(record);
}

// Lifetime: the records and the views of the stored record must outlive a String.
class String {
 public:
  // Receives bytes, which are valid during the call, and their offset in the string. Returns
  // whether to continue.
  using Visitor = std::function<bool(std::uint64_t offset, std::string_view bytes)>;

  // REQUIRES: IsString(stored).
  static Result<String> Open(Records& records, const Record& stored);

  std::uint64_t size() const { return chunks_ ? chunks_->metadata.count : plain_.size(); }
  bool is_chunked() const { return chunks_.has_value(); }

  // Visits the bytes in [begin, end) in consecutive pieces, and counts one unit of work for each
  // `bytes_per_unit` of them. REQUIRES: begin <= end <= size().
  Status Visit(std::uint64_t begin, std::uint64_t end, const Visitor& visit,
               std::uint64_t bytes_per_unit = 1) const;
  // Returns the bytes in [begin, end), and counts them as work. The result points into `buffer` if
  // the string is in chunks, and into the stored record otherwise.
  // REQUIRES: begin <= end <= size().
  Result<std::string_view> Read(std::uint64_t begin, std::uint64_t end, std::string& buffer) const;

 private:
  explicit String(Records& records) : records_(&records) {}

  Records* records_;
  std::string_view plain_;
  std::optional<Collection> chunks_;
};

// Returns all bytes of a string, as String::Read does. REQUIRES: IsString(stored).
Result<std::string_view> ReadString(Records& records, const Record& stored, std::string& buffer);

// Decodes the metadata of a string in chunks, and returns kCorruption if it is impossible.
Result<Collection> OpenChunks(Records& records, const Record& stored);
// Returns the key of the chunk with this index.
PartKey StringChunkKey(const Collection& chunks, std::uint64_t index);
// Reads a chunk into `bytes`, which is empty if the chunk has no record.
Status ReadStringChunk(const Collection& chunks, std::uint64_t index, std::string& bytes);

// Checks a record of the body, and returns the index of its chunk.
Result<std::uint64_t> IndexOfChunk(const Collection& chunks, const Record& record);
// Returns kCorruption if the body breaks an invariant. The collection may be of any type.
Status CheckChunks(const Collection& chunks);
// Returns kCorruption if a string in chunks breaks an invariant.
Status CheckString(const Collection& chunks);

}  // namespace beachdb::types
