// Reads an RDB file of Redis or Valkey from front to back, with memory that does not depend on the
// size of the file or of a collection.
//
//   Reader reader(source, options);
//   while (true) {
//     ASSIGN_OR_RETURN(const Key* key, reader.NextKey());
//     if (key == nullptr) break;
//     while (true) {
//       ASSIGN_OR_RETURN(const Row row, reader.NextRow());
//       if (row.empty()) break;
//     }
//   }
//
// The checksum is at the end, so the keys are verified only when NextKey has returned null.
//
// Thread safety: none. Errors: kCorruption for damaged or truncated input, kNotSupported for data
// of an unsupported kind, and kInvalidArgument for input that is not RDB or exceeds `bytes_max`. Do
// not use a reader after an error.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "beachdb/result.h"
#include "rdb/format.h"
#include "rdb/input.h"
#include "rdb/read_options.h"
#include "rdb/value_reader.h"

namespace beachdb::rdb {

inline constexpr std::size_t kHeaderSize = 9;
// Returns the version of a file that starts with `bytes`, or nullopt if it is not an RDB file.
std::optional<std::uint32_t> VersionOfHeader(std::string_view bytes);

struct Key {
  std::uint64_t database = 0;
  std::string_view name;
  ValueType type = ValueType::kString;
  // The Unix time at which the key expires. The reader also delivers keys that have expired.
  std::optional<std::uint64_t> expires_at_ms = std::nullopt;
  std::uint64_t offset = 0;  // where the key starts in the input
};

class Reader {
 public:
  Reader(ByteSource source, ReadOptions options) : input_(std::move(source), std::move(options)) {}
  Reader(const Reader&) = delete;
  Reader& operator=(const Reader&) = delete;

  // Steps over the remaining rows of the current key, and returns the next key, which is valid
  // until the next call. Returns null at the end of the file, after it has verified the checksum.
  Result<const Key*> NextKey();
  // Returns the next row of the current key (see value_reader.h), which is valid until the next
  // call, or an empty row after the last one. A hash, list, set or sorted set may have no rows at
  // all, and the caller should then omit the key, as Redis does.
  Result<Row> NextRow();

  // Returns the RDB version, or 0 before the first call of NextKey.
  std::uint32_t version() const { return input_.version; }
  // Returns the number of bytes that were read.
  std::uint64_t offset() const { return input_.offset(); }
  // Returns the bytes that the source has delivered beyond offset(). The reader asks the source for
  // a piece only when it needs a byte, so it never waits for data after the end of the file.
  std::string_view unread() const { return input_.unread(); }

 private:
  Status ReadHeader();
  Status ReadOpcode(Opcode opcode);
  Status ReadAuxField();
  Status ReadChecksum();
  // Leaves value_ null if the value was stepped over.
  Status OpenKey(Encoding encoding);

  Input input_;
  Key key_;
  std::unique_ptr<ValueReader> value_;
  RowBuilder row_;  // It serves all keys, so that each needs no new buffers.
  bool has_ended_ = false;
  // These describe the next key.
  std::optional<std::uint64_t> expires_at_ms_;
  bool has_metadata_ = false;
};

}  // namespace beachdb::rdb
