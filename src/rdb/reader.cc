#include "rdb/reader.h"

#include <string>

#include <fmt/format.h>

#include "base/parse_number.h"
#include "base/strings.h"
#include "base/try.h"
#include "rdb/foreign_data.h"
#include "rdb/libraries.h"
#include "rdb/template_hash.h"

namespace beachdb::rdb {
namespace {

// Encodings are numbered upwards from 0, and opcodes downwards from 255.
constexpr std::uint8_t kLowestOpcode = 128;

}  // namespace

std::optional<std::uint32_t> VersionOfHeader(std::string_view bytes) {
  const bool is_valkey = bytes.starts_with("VALKEY");
  if (bytes.size() < kHeaderSize || (!is_valkey && !bytes.starts_with("REDIS")))
    return std::nullopt;
  const std::string_view digits = bytes.substr(0, kHeaderSize).substr(is_valkey ? 6 : 5);
  const std::uint32_t version = ParseNumber<std::uint32_t>(digits).value_or(0);
  if (version == 0 || is_valkey != (version >= kFirstValkeyVersion)) return std::nullopt;
  return version;
}

Result<const Key*> Reader::NextKey() {
  if (input_.version == 0) RETURN_IF_ERROR(ReadHeader());
  while (value_) RETURN_IF_ERROR(NextRow());
  while (!has_ended_) {
    input_.key.reset();
    ASSIGN_OR_RETURN(const std::uint8_t byte, input_.Byte());
    RETURN_IF_ERROR(byte >= kLowestOpcode ? ReadOpcode(Opcode{byte}) : OpenKey(Encoding{byte}));
    if (value_) return &key_;
  }
  return nullptr;
}

Result<Row> Reader::NextRow() {
  if (!value_) return Row();
  ASSIGN_OR_RETURN(const Row row, value_->NextRow(row_));
  if (row.empty()) value_.reset();
  return row;
}

// A later version only adds encodings and opcodes. The reader therefore accepts any version, and
// fails only if it meets an addition that it does not know.
Status Reader::ReadHeader() {
  std::string header;
  RETURN_IF_ERROR(input_.AppendBytes(kHeaderSize, header));
  input_.version = VersionOfHeader(header).value_or(0);
  if (input_.version != 0) return OkStatus();
  return Error(Code::kInvalidArgument,
               fmt::format("at offset 0: expected an RDB header such as 'REDIS0011' or "
                           "'VALKEY080', found '{}'; use a file that SAVE or redis-cli --rdb wrote",
                           EscapeBytes(header)));
}

Status Reader::OpenKey(Encoding encoding) {
  key_.offset = input_.offset() - 1;
  std::string name;
  RETURN_IF_ERROR(input_.AppendString(name));
  key_.name = input_.key.emplace(std::move(name));
  key_.database = input_.database;
  key_.expires_at_ms = std::exchange(expires_at_ms_, std::nullopt);
  if (std::exchange(has_metadata_, false))
    RETURN_IF_ERROR(input_.Report(Unsupported::Kind::kDetail, "metadata of a module"));
  ASSIGN_OR_RETURN(value_, ValueReader::Open(input_, encoding));
  if (value_) key_.type = value_->type();
  return OkStatus();
}

Status Reader::ReadOpcode(Opcode opcode) {
  switch (opcode) {
    case Opcode::kEnd:
      has_ended_ = true;
      return input_.version < kFirstVersionWithChecksum ? OkStatus() : ReadChecksum();
    case Opcode::kSelectDatabase: {
      ASSIGN_OR_RETURN(input_.database, input_.Length());
      return OkStatus();
    }
    case Opcode::kExpirySeconds: {
      ASSIGN_OR_RETURN(const std::uint64_t seconds, input_.Fixed(4));
      expires_at_ms_ = seconds * 1000;
      return OkStatus();
    }
    case Opcode::kExpiryMs: {
      ASSIGN_OR_RETURN(const std::uint64_t ms, input_.Fixed(8));
      expires_at_ms_ = ms > INT64_MAX ? 0 : ms;  // A negative time is in the past.
      return OkStatus();
    }
    case Opcode::kAuxField:
      return ReadAuxField();
    // The next four are hints for the memory management of Redis.
    case Opcode::kDatabaseSizes:
      return input_.SkipLengths(2);
    case Opcode::kSlotSizes:
      return input_.SkipLengths(3);
    case Opcode::kIdleTime:
      return input_.SkipLengths(1);
    case Opcode::kFrequency:
      RETURN_IF_ERROR(input_.Byte());
      return OkStatus();
    case Opcode::kModuleData:
      return SkipModuleData(input_);
    case Opcode::kFunction:
      return ReadLibrary(input_);
    case Opcode::kHashTemplate:
      if (input_.is_valkey()) break;
      return ReadHashTemplate(input_);
    case Opcode::kKeyMetadata:
      if (input_.is_valkey()) return SkipSlotImport(input_);
      has_metadata_ = true;
      return SkipKeyMetadata(input_);
  }
  return input_.Unreadable(fmt::format("the opcode {}", static_cast<int>(opcode)));
}

Status Reader::ReadAuxField() {
  std::string name, value;
  RETURN_IF_ERROR(input_.AppendString(name));
  RETURN_IF_ERROR(input_.AppendString(value));
  if (input_.options().on_aux_field) input_.options().on_aux_field(name, value);
  return OkStatus();
}

Status Reader::ReadChecksum() {
  const std::uint64_t computed = input_.Checksum();
  ASSIGN_OR_RETURN(const std::uint64_t stored, input_.Fixed(8));
  // A server with `rdbchecksum no` stores zero.
  if (stored == 0 || stored == computed) return OkStatus();
  return input_.Damaged(
      fmt::format("the stored checksum is {:016x}, but the data has {:016x}", stored, computed));
}

}  // namespace beachdb::rdb
