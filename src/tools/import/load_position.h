// Saves the progress of `load --resume` in the file `LOAD.position` in the database directory. The
// format is specified in docs/internals/formats/load_position.md:
//
//   beachdb-load 1 <offset> <lines> <records> <CRC-32C of the input before offset> <CRC-32C>\n
//
// The three counters have 20 digits, and the checksums have 8 hex digits. The last checksum covers
// the rest of the line. Because the length is fixed, one write replaces the line in place.
//
// The position is saved only after a batch is durable. The saved position can therefore lag behind
// the stored data, but is never ahead of the data. After a crash, the resumed load may write some
// records again, in the same order. That is harmless unless another writer changed those keys in
// between.
//
// This class is not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb::tools {

inline constexpr std::string_view kLoadPositionName = "LOAD.position";

struct LoadPosition {
  std::uint64_t offset = 0;    // the number of input bytes that have been loaded
  std::uint64_t lines = 0;     // the number of text lines in the loaded input
  std::uint64_t records = 0;   // the number of records in the loaded input
  std::uint32_t checksum = 0;  // the CRC-32C of the loaded input, to detect changes

  friend bool operator==(const LoadPosition&, const LoadPosition&) = default;
};

std::string EncodeLoadPosition(const LoadPosition& position);
// Parses a line of the file LOAD.position. Returns nullopt if the line is corrupt, for example
// because a crash interrupted the write.
std::optional<LoadPosition> DecodeLoadPosition(std::string_view line);

class LoadPositionFile {
 public:
  explicit LoadPositionFile(const std::string& directory, std::string_view suffix = {});
  ~LoadPositionFile();
  LoadPositionFile(const LoadPositionFile&) = delete;
  LoadPositionFile& operator=(const LoadPositionFile&) = delete;

  // Returns the saved position, or nullopt if the file is missing or corrupt.
  Result<std::optional<LoadPosition>> Read();
  Status Write(const LoadPosition& position);
  // Removes the file. Call this when the load is complete.
  Status Remove();

  const std::string& path() const { return path_; }

 private:
  Error Failed(const char* doing) const;

  std::string path_;
  int fd_ = -1;
};

}  // namespace beachdb::tools
