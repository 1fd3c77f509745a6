#include "types/string/string.h"

#include <algorithm>
#include <array>

#include "base/try.h"
#include "beachdb/options.h"

namespace beachdb::types {
namespace {

// A scan costs more than the lookups of this many chunks.
constexpr std::uint64_t kChunksLookedUpMax = 4;
// The most bytes that a visitor receives at once, so that it pays for little that it does not need.
constexpr std::size_t kStringPieceBytes = 8u << 10;

// Passes the bytes in [begin, end) to a visitor, and fills the gaps between them with zeros. Both
// functions return whether the visitor wants more.
class PieceSender {
 public:
  PieceSender(Records& records, std::uint64_t begin, std::uint64_t end,
              const String::Visitor& visit, std::uint64_t bytes_per_unit)
      : records_(records),
        next_(begin),
        end_(end),
        visit_(visit),
        bytes_per_unit_(bytes_per_unit) {}

  // Sends the zeros before `offset`, and then the part of `bytes` that is within the range.
  Result<bool> Send(std::uint64_t offset, std::string_view bytes) {
    static constexpr std::array<char, kStringPieceBytes> kZeros{};
    while (next_ < std::min(offset, end_)) {
      const std::size_t size = std::min<std::uint64_t>(offset - next_, kZeros.size());
      RETURN_IF_ERROR(SendPiece({kZeros.data(), size}));
    }
    while (next_ < std::min(offset + bytes.size(), end_))
      RETURN_IF_ERROR(SendPiece(bytes.substr(next_ - offset, kStringPieceBytes)));
    return next_ < end_;
  }
  // Sends zeros for the rest of the range.
  Status Finish() {
    RETURN_IF_ERROR(Send(end_, {}));
    return OkStatus();
  }

 private:
  Status SendPiece(std::string_view piece) {
    piece = piece.substr(0, end_ - next_);
    RETURN_IF_ERROR(records_.Spend(piece.size() / bytes_per_unit_));
    next_ = visit_(next_, piece) ? next_ + piece.size() : end_;
    return OkStatus();
  }

  Records& records_;
  std::uint64_t next_;
  const std::uint64_t end_;
  const String::Visitor& visit_;
  const std::uint64_t bytes_per_unit_;
};

Status CheckStringMetadata(const Collection& chunks) {
  const Metadata& metadata = chunks.metadata;
  if (!chunks.has_body() || !metadata.has(kStringChunks) || !metadata.payload.empty())
    return chunks.Damaged("its metadata does not describe chunks");
  if (metadata.count == 0 || metadata.count > kMaxValueSize)
    return chunks.Damaged("its size is impossible");
  return OkStatus();
}

Status CheckChunkSize(const Collection& chunks, std::uint64_t index, std::string_view bytes) {
  const std::uint64_t size = chunks.metadata.count;
  if (bytes.size() > kStringChunkBytes) return chunks.Damaged("a chunk is too long");
  if (index > size / kStringChunkBytes || index * kStringChunkBytes + bytes.size() > size)
    return chunks.Damaged("a chunk reaches beyond its size");
  return OkStatus();
}

// Sends the stored chunks with the indexes in [first, end).
Status SendChunks(const Collection& chunks, std::uint64_t first, std::uint64_t end,
                  PieceSender& sender) {
  if (end - first > kChunksLookedUpMax) {
    return chunks.records().Scan(StringChunkKey(chunks, first), StringChunkKey(chunks, end),
                                 ScanOrder::kForward, [&](const Record& record) -> Result<bool> {
                                   ASSIGN_OR_RETURN(const std::uint64_t index,
                                                    IndexOfChunk(chunks, record));
                                   return sender.Send(index * kStringChunkBytes, record.value);
                                 });
  }
  std::string bytes;
  for (std::uint64_t index = first; index < end; ++index) {
    RETURN_IF_ERROR(ReadStringChunk(chunks, index, bytes));
    ASSIGN_OR_RETURN(const bool wants_more, sender.Send(index * kStringChunkBytes, bytes));
    if (!wants_more) break;
  }
  return OkStatus();
}

}  // namespace

Result<String> String::Open(Records& records, const Record& stored) {
  String string(records);
  if (stored.is_metadata) {
    ASSIGN_OR_RETURN(string.chunks_, OpenChunks(records, stored));
  } else {
    string.plain_ = stored.value;
  }
  return string;
}

Status String::Visit(std::uint64_t begin, std::uint64_t end, const Visitor& visit,
                     std::uint64_t bytes_per_unit) const {
  if (begin == end) return OkStatus();
  PieceSender sender(*records_, begin, end, visit, bytes_per_unit);
  if (chunks_) {
    RETURN_IF_ERROR(
        SendChunks(*chunks_, begin / kStringChunkBytes, (end - 1) / kStringChunkBytes + 1, sender));
  } else {
    RETURN_IF_ERROR(sender.Send(0, plain_));
  }
  return sender.Finish();
}

Result<std::string_view> String::Read(std::uint64_t begin, std::uint64_t end,
                                      std::string& buffer) const {
  if (!chunks_) {
    RETURN_IF_ERROR(records_->Spend(end - begin));
    return plain_.substr(begin, end - begin);
  }
  buffer.clear();
  buffer.reserve(end - begin);
  RETURN_IF_ERROR(Visit(begin, end, [&buffer](std::uint64_t /*offset*/, std::string_view bytes) {
    buffer += bytes;
    return true;
  }));
  return std::string_view(buffer);
}

Result<std::string_view> ReadString(Records& records, const Record& stored, std::string& buffer) {
  ASSIGN_OR_RETURN(const String string, String::Open(records, stored));
  return string.Read(0, string.size(), buffer);
}

Result<Collection> OpenChunks(Records& records, const Record& stored) {
  ASSIGN_OR_RETURN(Collection chunks, Collection::Open(records, stored));
  RETURN_IF_ERROR(CheckStringMetadata(chunks));
  return chunks;
}

PartKey StringChunkKey(const Collection& chunks, std::uint64_t index) {
  PartKey key(chunks.metadata.id, Part::kChunks);
  key.AppendNumber(index);
  return key;
}

Status ReadStringChunk(const Collection& chunks, std::uint64_t index, std::string& bytes) {
  ASSIGN_OR_RETURN(const bool exists, chunks.records().Get(StringChunkKey(chunks, index), bytes));
  if (exists) return CheckChunkSize(chunks, index, bytes);
  bytes.clear();
  return OkStatus();
}

Result<std::uint64_t> IndexOfChunk(const Collection& chunks, const Record& record) {
  if (record.key.size() != kPartPrefixSize + sizeof(std::uint64_t))
    return chunks.Damaged("the key of a chunk is malformed");
  const std::uint64_t index = ReadBigEndian(record.key.substr(kPartPrefixSize));
  RETURN_IF_ERROR(CheckChunkSize(chunks, index, record.value));
  return index;
}

Status CheckChunks(const Collection& chunks) {
  const std::uint64_t id = chunks.metadata.id;
  return chunks.records().Scan(
      BodyKey(id), BodyKey(id + 1), ScanOrder::kForward, [&](const Record& record) -> Result<bool> {
        ASSIGN_OR_RETURN(const std::uint64_t index, IndexOfChunk(chunks, record));
        if (record.key != std::string_view(StringChunkKey(chunks, index)))
          return chunks.Damaged("its body has a record that is not a chunk");
        if (record.value.empty() || record.value.back() == '\0')
          return chunks.Damaged("a chunk is empty or ends with a zero");
        return true;
      });
}

Status CheckString(const Collection& chunks) {
  RETURN_IF_ERROR(CheckStringMetadata(chunks));
  return CheckChunks(chunks);
}

}  // namespace beachdb::types
