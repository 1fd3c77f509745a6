#include "types/string/chunk_editor.h"

#include <algorithm>

#include "base/coding.h"
#include "base/try.h"
#include "types/string/string.h"

namespace beachdb::types {

Result<ChunkEditor> ChunkEditor::Create(Records& records, std::string_view key,
                                        std::uint64_t expires_at_ms) {
  Collection chunks(records, key, Type::kString);
  chunks.expires_at_ms = expires_at_ms;
  chunks.metadata.Set(kStringChunks, /*is_used=*/true);
  RETURN_IF_ERROR(chunks.AddBody());
  return ChunkEditor(std::move(chunks));
}

Result<ChunkEditor> ChunkEditor::Open(Records& records, const Record& stored) {
  ASSIGN_OR_RETURN(Collection chunks, OpenChunks(records, stored));
  return ChunkEditor(std::move(chunks));
}

void ChunkEditor::Extend(std::uint64_t bytes) { chunks_.metadata.count = std::max(size(), bytes); }

Status ChunkEditor::Fetch(std::uint64_t index, std::string& bytes) const {
  bytes.clear();
  bytes.reserve(kStringChunkBytes);
  if (index * kStringChunkBytes < stored_end_)
    RETURN_IF_ERROR(ReadStringChunk(chunks_, index, bytes));
  bytes.resize(kStringChunkBytes);
  return OkStatus();
}

Result<ChunkEditor::Loaded*> ChunkEditor::Load(std::uint64_t index) {
  if (const auto found = loaded_.find(index); found != loaded_.end()) return &found->second;
  constexpr std::size_t kNodeBytes = 128;
  RETURN_IF_ERROR(chunks_.records().Hold(kStringChunkBytes + kNodeBytes));
  Loaded chunk;
  RETURN_IF_ERROR(Fetch(index, chunk.bytes));
  return &loaded_.emplace(index, std::move(chunk)).first->second;
}

Status ChunkEditor::Store(std::uint64_t index, std::string_view bytes) {
  const std::uint64_t offset = index * kStringChunkBytes;
  constexpr std::size_t kWord = sizeof(std::uint64_t);
  while (bytes.size() >= kWord && LoadFixed64(&bytes[bytes.size() - kWord]) == 0)
    bytes.remove_suffix(kWord);
  while (bytes.ends_with('\0')) bytes.remove_suffix(1);
  if (bytes.empty()) {
    return offset < stored_end_ ? chunks_.records().Delete(StringChunkKey(chunks_, index))
                                : OkStatus();
  }
  stored_end_ = std::max(stored_end_, offset + bytes.size());
  return chunks_.Put(StringChunkKey(chunks_, index), bytes);
}

Status ChunkEditor::Read(std::uint64_t offset, std::span<char> out) {
  while (!out.empty() && offset < size()) {
    ASSIGN_OR_RETURN(const Loaded* const chunk, Load(offset / kStringChunkBytes));
    const std::size_t got = chunk->bytes.copy(out.data(), out.size(), offset % kStringChunkBytes);
    out = out.subspan(got);
    offset += got;
  }
  std::fill(out.begin(), out.end(), '\0');
  return OkStatus();
}

Status ChunkEditor::Write(std::uint64_t offset, std::string_view bytes) {
  Extend(offset + bytes.size());
  while (!bytes.empty()) {
    const std::uint64_t index = offset / kStringChunkBytes;
    const std::size_t start = offset % kStringChunkBytes;
    const std::string_view piece = bytes.substr(0, kStringChunkBytes - start);
    if (piece.size() == kStringChunkBytes) {
      // A large write must not be held in memory once more.
      loaded_.erase(index);
      RETURN_IF_ERROR(Store(index, piece));
    } else {
      ASSIGN_OR_RETURN(Loaded* const chunk, Load(index));
      piece.copy(&chunk->bytes[start], piece.size());
      chunk->is_changed = true;
    }
    bytes.remove_prefix(piece.size());
    offset += piece.size();
  }
  return OkStatus();
}

Result<std::string_view> ChunkEditor::ViewChunk(std::uint64_t index) {
  constexpr std::size_t kKeptChunksMax = 1024;
  if (loaded_.size() >= kKeptChunksMax && !loaded_.contains(index)) {
    RETURN_IF_ERROR(Fetch(index, viewed_));
    return std::string_view(viewed_);
  }
  ASSIGN_OR_RETURN(const Loaded* const chunk, Load(index));
  return std::string_view(chunk->bytes);
}

Result<std::span<char>> ChunkEditor::EditChunk(std::uint64_t index) {
  ASSIGN_OR_RETURN(Loaded* const chunk, Load(index));
  chunk->is_changed = true;
  return std::span<char>(chunk->bytes);
}

Status ChunkEditor::Save() {
  for (const auto& [index, chunk] : loaded_) {
    if (chunk.is_changed) RETURN_IF_ERROR(Store(index, chunk.bytes));
  }
  return chunks_.Save();
}

}  // namespace beachdb::types
