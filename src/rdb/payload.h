// Encodes and decodes the payload of DUMP and RESTORE. Writer::StartPayload begins the payload of a
// collection.
//
//   size  field     content
//      1  encoding  as before a key in a file
//      n  value     as after a key in a file
//      2  version   the RDB version, little-endian
//      8  checksum  the CRC-64 of all preceding bytes
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "rdb/format.h"
#include "rdb/input.h"
#include "rdb/read_options.h"
#include "rdb/value_reader.h"

namespace beachdb::rdb {

// Returns the payload of a string, which Redis 2.6 and later can read.
std::string EncodeStringPayload(std::string_view value);
// Returns whether the payload is long enough to hold a value, and has the right checksum.
bool HasValidChecksum(std::string_view payload);
inline bool HoldsString(std::string_view payload) {
  return payload.starts_with(static_cast<char>(Encoding::kString));
}

// Errors are those of Reader. Lifetime: the payload must outlive the object.
class PayloadReader {
 public:
  // REQUIRES: HasValidChecksum(payload).
  PayloadReader(std::string_view payload, ReadOptions options);
  PayloadReader(const PayloadReader&) = delete;
  PayloadReader& operator=(const PayloadReader&) = delete;

  // Returns the string, with fewer copies than NextRow needs. REQUIRES: HoldsString(payload).
  Result<std::string> ReadString();

  // Returns the type of the value. Call it once, before NextRow.
  Result<ValueType> Open();
  // Works like Reader::NextRow.
  Result<Row> NextRow();

 private:
  Status CheckEnd() const;

  const Encoding encoding_;
  std::string_view undelivered_;  // the bytes that input_ has not asked for yet
  Input input_;
  std::unique_ptr<ValueReader> value_;
  RowBuilder row_;
};

}  // namespace beachdb::rdb
