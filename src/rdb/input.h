// Decodes the numbers and strings of format.h from a source, and computes their checksum. It also
// knows the current key, so that every error and report can name its offset and key.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "beachdb/result.h"
#include "rdb/format.h"
#include "rdb/read_options.h"

namespace beachdb::rdb {

class Input {
 public:
  Input(ByteSource source, ReadOptions options)
      : source_(std::move(source)), options_(std::move(options)) {}

  const ReadOptions& options() const { return options_; }
  std::uint64_t offset() const { return piece_offset_ + position_; }
  // Returns the rest of the source's latest piece.
  std::string_view unread() const { return piece_.substr(position_); }
  // Returns the checksum of all bytes that were read.
  std::uint64_t Checksum() const { return ExtendChecksum(checksum_, piece_.substr(0, position_)); }
  bool is_valkey() const { return version >= kFirstValkeyVersion; }

  Result<std::uint8_t> Byte();
  // Reads a little-endian number. REQUIRES: size <= 8.
  Result<std::uint64_t> Fixed(std::size_t size);
  Result<std::uint64_t> Length();
  Status SkipLengths(int count);
  // Appends `size` bytes to `out`, which grows only as the bytes arrive.
  Status AppendBytes(std::uint64_t size, std::string& out) { return Consume(size, &out); }
  Status AppendString(std::string& out);
  // Steps over a string of any size without storing it.
  Status SkipString();

  // Counts a decoded element for ReadOptions::on_progress. AppendString does so itself.
  Status CountElement();

  // Return errors that name the offset, the key, the cause and the remedy.
  Error Damaged(std::string_view cause) const;
  Error Unreadable(std::string_view what) const;
  Error TooLarge(std::string_view what, std::uint64_t bytes) const;
  // Asks the caller whether to step over unsupported data.
  Status Report(Unsupported::Kind kind, std::string what) const;

  std::uint32_t version = 0;
  std::uint64_t database = 0;
  std::optional<std::string> key;  // the key whose value is being read
  // The field names of each template, each with its length before it (see template_hash.h).
  std::map<std::uint64_t, std::string> hash_templates;
  std::size_t hash_template_bytes = 0;

 private:
  Status Refill();
  // Discards the bytes if `out` is null.
  Status Consume(std::uint64_t size, std::string* out);
  Result<std::uint64_t> LengthStartingWith(std::uint8_t first);
  Status AppendCompressed(std::string& out);
  std::string Place() const;

  const ByteSource source_;
  const ReadOptions options_;
  std::string_view piece_;
  std::size_t position_ = 0;  // in piece_
  std::uint64_t piece_offset_ = 0;
  std::uint64_t checksum_ = 0;  // of the bytes before piece_
  std::string compressed_;
  std::uint64_t elements_ = 0;
};

// Returns the value of a two's complement number that has `bits` bits.
inline std::int64_t SignExtend(std::uint64_t number, std::size_t bits) {
  return static_cast<std::int64_t>(number << (64 - bits)) >> (64 - bits);
}

}  // namespace beachdb::rdb
