#include "types/metadata.h"

#include "base/coding.h"

namespace beachdb::types {

std::string_view NameOf(Type type) {
  constexpr std::string_view kNames[] = {"hash", "list", "set", "zset", "stream"};
  return kNames[static_cast<std::size_t>(type) - 1];
}

std::string EncodeMetadata(const Metadata& metadata) {
  constexpr std::size_t kFixedPartMax = 32;
  std::string bytes;
  bytes.reserve(kFixedPartMax + metadata.payload.size());
  bytes += static_cast<char>(metadata.type);
  PutVarint64(bytes, metadata.count);
  PutVarint64(bytes, metadata.id);
  if (metadata.id != 0) {
    PutFixed64(bytes, metadata.seed);
    PutVarint64(bytes, metadata.records_written);
  }
  bytes += metadata.payload;
  return bytes;
}

std::optional<Type> TypeOfMetadata(std::string_view bytes) {
  const auto type = static_cast<Type>(bytes.empty() ? 0 : bytes.front());
  return type >= Type::kHash && type <= Type::kStream ? std::optional(type) : std::nullopt;
}

Result<Metadata> DecodeMetadata(std::string_view bytes) {
  const std::optional<Type> type = TypeOfMetadata(bytes);
  if (!type) {
    return Error(Code::kNotSupported,
                 "the key holds a collection of an unknown type; upgrade BeachDB");
  }
  Metadata metadata{*type};
  bytes.remove_prefix(1);
  if (!GetVarint64(bytes, metadata.count) || !GetVarint64(bytes, metadata.id) ||
      (metadata.id != 0 &&
       !(GetFixed64(bytes, metadata.seed) && GetVarint64(bytes, metadata.records_written))))
    return Error(Code::kCorruption, "the metadata of a collection is truncated");
  metadata.payload = bytes;
  return metadata;
}

bool MayHaveBody(std::string_view bytes, std::uint64_t id) {
  const Result<Metadata> metadata = DecodeMetadata(bytes);
  return !metadata.ok() || metadata->id == id;
}

}  // namespace beachdb::types
