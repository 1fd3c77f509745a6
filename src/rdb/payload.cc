#include "rdb/payload.h"

#include <cstddef>
#include <cstdint>
#include <utility>

#include "base/coding.h"
#include "base/try.h"

namespace beachdb::rdb {
namespace {

constexpr std::size_t kPayloadFooterSize = 10;

}  // namespace

std::string EncodeStringPayload(std::string_view value) {
  constexpr std::uint16_t kVersion = 6;
  std::string payload("\x00\x80", 2);
  payload.reserve(payload.size() + 4 + value.size() + kPayloadFooterSize);
  PutFixed32(payload, __builtin_bswap32(static_cast<std::uint32_t>(value.size())));
  payload += value;
  PutFixed16(payload, kVersion);
  PutFixed64(payload, ExtendChecksum(0, payload));
  return payload;
}

bool HasValidChecksum(std::string_view payload) {
  if (payload.size() <= kPayloadFooterSize) return false;
  const std::size_t covered = payload.size() - 8;
  return ExtendChecksum(0, payload.substr(0, covered)) == LoadFixed64(&payload[covered]);
}

PayloadReader::PayloadReader(std::string_view payload, ReadOptions options)
    : encoding_(static_cast<Encoding>(payload.front())),
      undelivered_(payload.substr(0, payload.size() - kPayloadFooterSize)),
      input_([this]() -> Result<std::string_view> { return std::exchange(undelivered_, {}); },
             std::move(options)) {
  input_.version = LoadFixed16(&payload[undelivered_.size()]);
}

Result<std::string> PayloadReader::ReadString() {
  RETURN_IF_ERROR(input_.Byte());  // the encoding
  std::string value;
  RETURN_IF_ERROR(input_.AppendString(value));
  RETURN_IF_ERROR(CheckEnd());
  return value;
}

Result<ValueType> PayloadReader::Open() {
  RETURN_IF_ERROR(input_.Byte());  // the encoding
  ASSIGN_OR_RETURN(value_, ValueReader::Open(input_, encoding_));
  if (!value_) return Error(Code::kNotSupported, "the payload has no value of a supported type");
  return value_->type();
}

Result<Row> PayloadReader::NextRow() {
  ASSIGN_OR_RETURN(const Row row, value_->NextRow(row_));
  if (row.empty()) RETURN_IF_ERROR(CheckEnd());
  return row;
}

Status PayloadReader::CheckEnd() const {
  return input_.unread().empty() ? OkStatus() : input_.Damaged("more bytes follow the value");
}

}  // namespace beachdb::rdb
