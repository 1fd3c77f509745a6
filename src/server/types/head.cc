#include "types/head.h"

#include "base/coding.h"

namespace beachdb::types {

std::string_view NameOf(Type type) {
  constexpr std::string_view kNames[] = {"hash", "list", "set", "zset", "stream"};
  return kNames[static_cast<std::size_t>(type) - 1];
}

std::string EncodeHead(const Head& head) {
  constexpr std::size_t kFixedPartMax = 32;
  std::string bytes;
  bytes.reserve(kFixedPartMax + head.payload.size());
  bytes += static_cast<char>(head.type);
  PutVarint64(bytes, head.count);
  PutVarint64(bytes, head.id);
  if (head.id != 0) {
    PutFixed64(bytes, head.seed);
    PutVarint64(bytes, head.records_written);
  }
  bytes += head.payload;
  return bytes;
}

std::optional<Type> TypeOfHead(std::string_view bytes) {
  const auto type = static_cast<Type>(bytes.empty() ? 0 : bytes.front());
  return type >= Type::kHash && type <= Type::kStream ? std::optional(type) : std::nullopt;
}

Result<Head> DecodeHead(std::string_view bytes) {
  const std::optional<Type> type = TypeOfHead(bytes);
  if (!type) {
    return Error(Code::kNotSupported,
                 "the key holds a collection of an unknown type; upgrade BeachDB");
  }
  Head head{*type};
  bytes.remove_prefix(1);
  if (!GetVarint64(bytes, head.count) || !GetVarint64(bytes, head.id) ||
      (head.id != 0 && !(GetFixed64(bytes, head.seed) && GetVarint64(bytes, head.records_written))))
    return Error(Code::kCorruption, "the head of a collection is truncated");
  head.payload = bytes;
  return head;
}

bool MayHaveBody(std::string_view bytes, std::uint64_t id) {
  const Result<Head> head = DecodeHead(bytes);
  return !head.ok() || head->id == id;
}

}  // namespace beachdb::types
