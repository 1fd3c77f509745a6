#include "rdb/writer.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>

#include <fmt/format.h>

#include "base/coding.h"

namespace beachdb::rdb {

void Writer::AppendEncoding(ValueType type) {
  const Encoding older_stream = has_active_times() ? Encoding::kStream3 : Encoding::kStream2;
  // The order is that of ValueType.
  const std::array encodings = {
      Encoding::kString,
      Encoding::kHash,
      Encoding::kList,
      Encoding::kSet,
      Encoding::kSortedSet,
      has_producers() ? Encoding::kStream5 : older_stream,
      is_valkey() ? Encoding::kValkeyHashWithTtls : Encoding::kHashWithTtls,
      Encoding::kModule,
      Encoding::kModule};
  buffer_ += static_cast<char>(encodings.at(static_cast<std::size_t>(type)));
}

void Writer::StartFile(std::uint16_t version) {
  version_ = version;
  buffer_ += is_valkey() ? fmt::format("VALKEY{:03}", version) : fmt::format("REDIS{:04}", version);
}

void Writer::AuxField(std::string_view name, std::string_view value) {
  buffer_ += static_cast<char>(Opcode::kAuxField);
  String(name);
  String(value);
}

void Writer::Library(std::string_view text) {
  buffer_ += static_cast<char>(Opcode::kFunction);
  String(text);
}

void Writer::SelectDatabase(std::uint64_t database) {
  buffer_ += static_cast<char>(Opcode::kSelectDatabase);
  Length(database);
}

void Writer::StartKey(std::string_view name, ValueType type,
                      std::optional<std::uint64_t> expires_at_ms) {
  key_start_ = buffer_.size();
  if (expires_at_ms) {
    buffer_ += static_cast<char>(Opcode::kExpiryMs);
    Time(expires_at_ms);
  }
  AppendEncoding(type);
  String(name);
}

bool Writer::DropKey() {
  if (key_start_) buffer_.resize(*key_start_);
  return key_start_.has_value();
}

Status Writer::FinishFile() {
  buffer_ += static_cast<char>(Opcode::kEnd);
  return FinishWithChecksum();
}

void Writer::StartPayload(ValueType type, std::uint16_t version) {
  version_ = version;
  AppendEncoding(type);
}

Status Writer::FinishPayload() {
  PutFixed16(buffer_, version_);
  return FinishWithChecksum();
}

void Writer::Length(std::uint64_t length) {
  if (length < 1u << 6) {
    buffer_ += static_cast<char>(length);
  } else if (length < 1u << 14) {
    PutFixed16(buffer_, __builtin_bswap16(static_cast<std::uint16_t>(0x4000 | length)));
  } else if (length <= UINT32_MAX) {
    PutFixed32(buffer_ += '\x80', __builtin_bswap32(static_cast<std::uint32_t>(length)));
  } else {
    PutFixed64(buffer_ += '\x81', __builtin_bswap64(length));
  }
}

void Writer::String(std::string_view text) {
  Length(text.size());
  buffer_ += text;
}

void Writer::Score(double score) { PutFixed64(buffer_, std::bit_cast<std::uint64_t>(score)); }

// Redis reads a time as a signed number, and -1 means that it is unknown.
void Writer::Time(std::optional<std::uint64_t> unix_ms) {
  PutFixed64(buffer_, unix_ms ? std::min<std::uint64_t>(*unix_ms, INT64_MAX) : UINT64_MAX);
}

void Writer::Id(StreamId id) {
  Length(id.ms);
  Length(id.sequence);
}

void Writer::RawId(StreamId id) {
  PutFixed64(buffer_, __builtin_bswap64(id.ms));
  PutFixed64(buffer_, __builtin_bswap64(id.sequence));
}

void Writer::Node(StreamNode& node) {
  Length(2 * sizeof(std::uint64_t));
  RawId(node.id());
  String(node.Finish());
}

Status Writer::FlushIfFull() {
  constexpr std::size_t kBufferBytes = 64u << 10;
  if (buffer_.size() < kBufferBytes) return OkStatus();
  if (key_start_ && buffer_.size() - *key_start_ >= kBufferBytes) key_start_.reset();
  const std::string_view ready(buffer_.data(), key_start_.value_or(buffer_.size()));
  checksum_ = ExtendChecksum(checksum_, ready);
  Status status = sink_(ready);
  buffer_.erase(0, ready.size());
  if (key_start_) key_start_ = 0;
  return status;
}

Status Writer::FinishWithChecksum() {
  PutFixed64(buffer_, ExtendChecksum(checksum_, buffer_));
  return sink_(buffer_);
}

}  // namespace beachdb::rdb
