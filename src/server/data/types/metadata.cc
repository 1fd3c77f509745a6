#include "types/metadata.h"

#include "base/coding.h"

namespace beachdb::types {
namespace {

// This bit of the type byte says that the extensions follow. It also makes the engine set a feature
// bit (see WriteBatch::PutMarked).
constexpr unsigned kExtendedBit = 0x80;
// A type byte with both of these bits makes the engine set a second feature bit.
constexpr unsigned kVersion3Bits = 0xc0;

constexpr char Version3Byte(Type type) {
  return static_cast<char>(static_cast<unsigned>(type) | kVersion3Bits);
}

// The type byte of a stream with kReliableQueues.
constexpr char kReliableStreamByte = Version3Byte(Type::kStream);

Error UnknownLayout() {
  return {Code::kNotSupported, "the key holds a collection of an unknown type; upgrade BeachDB"};
}

}  // namespace

std::string_view NameOf(Type type) {
  constexpr std::string_view kNames[] = {"hash",   "list",   "set",       "zset",
                                         "stream", "string", "ReJSON-RL", "MBbloom--"};
  return kNames[static_cast<std::size_t>(type) - 1];
}

char* StoreMetadataHeader(char* out, const Metadata& metadata) {
  char& type = *out++;
  type =
      metadata.type >= Type::kJson ? Version3Byte(metadata.type) : static_cast<char>(metadata.type);
  if (metadata.extensions != 0) {
    type = static_cast<char>(static_cast<unsigned>(metadata.type) | kExtendedBit);
    if (metadata.has(kReliableQueues)) type = kReliableStreamByte;
    out = StoreVarint64(out, metadata.extensions);
  }
  out = StoreVarint64(StoreVarint64(out, metadata.count), metadata.id);
  if (metadata.id == 0) return out;
  StoreFixed64(out, metadata.seed);
  return StoreVarint64(out + sizeof metadata.seed, metadata.records_written);
}

std::string EncodeMetadata(const Metadata& metadata) {
  char header[kMetadataHeaderSizeMax];
  return std::string(header, StoreMetadataHeader(header, metadata)) + metadata.payload;
}

bool HasExtensions(std::string_view bytes) {
  if (bytes.empty()) return false;
  return (static_cast<unsigned char>(bytes.front()) & kVersion3Bits) == kExtendedBit ||
         HasReliableQueues(bytes);
}

bool HasReliableQueues(std::string_view bytes) { return bytes.starts_with(kReliableStreamByte); }

std::optional<Type> TypeOfMetadata(std::string_view bytes) {
  if (bytes.empty()) return std::nullopt;
  if (static_cast<unsigned char>(bytes.front()) >= kVersion3Bits) {
    for (const Type type : {Type::kStream, Type::kJson, Type::kBloom}) {
      if (bytes.front() == Version3Byte(type)) return type;
    }
    return std::nullopt;
  }
  const auto type = static_cast<Type>(static_cast<unsigned char>(bytes.front()) & ~kExtendedBit);
  const Type last = HasExtensions(bytes) ? Type::kString : Type::kStream;
  return type >= Type::kHash && type <= last ? std::optional(type) : std::nullopt;
}

Status DecodeMetadataHeaderInto(std::string_view& bytes, Metadata& metadata) {
  const std::optional<Type> type = TypeOfMetadata(bytes);
  if (!type) return UnknownLayout();
  metadata.type = *type;
  const bool is_extended = HasExtensions(bytes);
  const bool has_reliable_queues = HasReliableQueues(bytes);
  bytes.remove_prefix(1);
  if (is_extended) {
    std::uint64_t extensions = 0;
    if (!GetVarint64(bytes, extensions) || extensions == 0)
      return Error(Code::kCorruption, "the extensions of a collection are malformed");
    if ((extensions & ~std::uint64_t{kKnownExtensions}) != 0) return UnknownLayout();
    metadata.extensions = static_cast<std::uint8_t>(extensions);
    if (metadata.has(kReliableQueues) != has_reliable_queues) return UnknownLayout();
  }
  if (!GetVarint64(bytes, metadata.count) || !GetVarint64(bytes, metadata.id) ||
      (metadata.id != 0 &&
       !(GetFixed64(bytes, metadata.seed) && GetVarint64(bytes, metadata.records_written))))
    return Error(Code::kCorruption, "the metadata of a collection is truncated");
  return OkStatus();
}

Result<Metadata> DecodeMetadataHeader(std::string_view& bytes) {
  Result<Metadata> metadata = Metadata();
  if (const Status decoded = DecodeMetadataHeaderInto(bytes, *metadata); !decoded.ok())
    metadata = decoded.error();
  return metadata;
}

Result<Metadata> DecodeMetadata(std::string_view bytes) {
  Result<Metadata> metadata = DecodeMetadataHeader(bytes);
  if (metadata.ok()) metadata->payload = bytes;
  return metadata;
}

bool MayHaveBody(std::string_view bytes, std::uint64_t id) {
  const Result<Metadata> metadata = DecodeMetadataHeader(bytes);
  return !metadata.ok() || metadata->id == id;
}

}  // namespace beachdb::types
