// The text object that lists the files of a base. docs/internals/formats/archive.md specifies it.
//
//   beachdb-archive-base 1
//   timeline 9f86d081884c7d65
//   log 0
//   number 7
//   position 1042
//   time 1767225600000
//   segment 1040
//   file <name> <size> <XXH3 of the first 4 KiB> <XXH3 of the file> <folder of its pieces>
//   end <CRC-32C of the lines above>
//
// The record of a sharded cluster's backup has no files. It names a base in the log of each shard:
//
//   layout hwwwwwwwwwwwwwww
//   replicas 3
//   shard <shard> <number of its base> <files> <bytes> <new bytes>
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "archive/names.h"
#include "beachdb/result.h"
#include "server_base/slots.h"

namespace beachdb::archive {

// Every piece of a file has this size, except the last one. An empty file has no pieces.
inline constexpr std::uint64_t kPieceBytes = 8u << 20;
inline constexpr std::size_t kFileHeadBytes = 4096;
// A record with larger files is malformed.
inline constexpr std::uint64_t kBaseFileBytesMax = std::uint64_t{1} << 44;

struct BaseFile {
  std::string name;  // see IsBaseFileName
  std::uint64_t size = 0;
  std::uint64_t head_hash = 0;  // of at most the first kFileHeadBytes
  std::uint64_t hash = 0;
  PieceFolder folder;

  std::uint64_t pieces() const { return (size + kPieceBytes - 1) / kPieceBytes; }
  // Returns the size of one piece. REQUIRES: piece < pieces().
  std::uint64_t PieceSize(std::uint64_t piece) const {
    return piece + 1 < pieces() ? kPieceBytes : size - piece * kPieceBytes;
  }

  friend bool operator==(const BaseFile&, const BaseFile&) = default;
};

// The base that holds one shard of a backup. It has the time of that backup.
struct ShardBase {
  cluster::ShardNumber shard = 0;
  std::uint64_t number = 0;  // in the shard's log; at least 1
  std::uint64_t files = 0;
  std::uint64_t bytes = 0;
  std::uint64_t new_bytes = 0;

  friend bool operator==(const ShardBase&, const ShardBase&) = default;
};

struct ShardList {
  // Returns whether the shards cover each slot once, in the order of their slots, without the root.
  bool is_complete() const;

  cluster::Layout layout = {};
  std::uint32_t replicas = 3;  // see ShardingSettings
  std::vector<ShardBase> shards = {};

  friend bool operator==(const ShardList&, const ShardList&) = default;
};

struct BaseRecord {
  LogId log;
  std::uint64_t number = 0;  // at least 1
  std::uint64_t position = 0;
  std::uint64_t time_ms = 0;
  std::uint64_t segment = 0;  // at most `position`
  // The files are sorted by name, and no folder has a higher number than the record.
  std::vector<BaseFile> files;
  // Only a record in the log 0 without files may have this list, which must be complete.
  std::optional<ShardList> sharded = {};

  // Returns the total size of the files.
  std::uint64_t bytes() const;
  // Returns the file with this name, or nullptr.
  const BaseFile* Find(std::string_view name) const;

  friend bool operator==(const BaseRecord&, const BaseRecord&) = default;
};

// REQUIRES: the record follows the rules beside its fields.
std::string EncodeBaseRecord(const BaseRecord& record);
// Returns kCorruption if the text is damaged, and kNotSupported if it has a newer version.
Result<BaseRecord> DecodeBaseRecord(std::string_view text);

// Computes the two hashes of a file from its consecutive parts. It is not thread-safe.
class FileHasher {
 public:
  FileHasher();
  ~FileHasher();
  FileHasher(const FileHasher&) = delete;
  FileHasher& operator=(const FileHasher&) = delete;

  void Add(std::string_view bytes);
  // These functions return the values of BaseFile for the bytes so far.
  std::uint64_t head_hash() const;
  std::uint64_t hash() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

class TextObjectReader;
// Reads the lines `layout` and `replicas`, and returns a list without shards.
Result<ShardList> TakeShardSettings(TextObjectReader& lines);

}  // namespace beachdb::archive
