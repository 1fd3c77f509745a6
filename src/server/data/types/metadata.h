// The metadata of a collection: the marked record under the collection's own name. See
// docs/internals/formats/collections.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/coding.h"
#include "beachdb/result.h"

namespace beachdb::types {

// The numbers are stored.
enum class Type : std::uint8_t {
  kHash = 1,
  kList,
  kSet,
  kSortedSet,
  kStream,
  kString,
  // The following types have no extensions.
  kJson,
  kBloom,
};

// The additions to the basic layouts. The numbers are stored, as bits.
enum Extension : std::uint8_t {
  kLongNames = 1,        // A field or member is too long to be part of a key.
  kFieldTtls = 2,        // Fields of the hash have TTLs.
  kStringChunks = 4,     // The body holds the chunks of a string. Every Type::kString has this bit.
  kDeferredRemoval = 8,  // The body holds records of removed elements, or the index of a stream.
  // The stream has producers, or a group with a queue.
  kReliableQueues = 16,
};
inline constexpr std::uint8_t kKnownExtensions =
    kLongNames | kFieldTtls | kStringChunks | kDeferredRemoval | kReliableQueues;

// Returns the name that the TYPE command reports, such as "zset".
std::string_view NameOf(Type type);

struct Metadata {
  Type type = Type::kHash;
  std::uint64_t count = 0;  // the number of elements
  std::uint64_t id = 0;     // the ID of the body, or 0 if the elements are packed into `payload`
  std::uint64_t seed = 0;   // for the hashes in the keys of the body
  // The number of records that were ever put into the body, up to Collection::kFewRecords.
  std::uint64_t records_written = 0;
  std::string payload = {};     // Each type defines its own.
  std::uint8_t extensions = 0;  // the Extension bits

  bool has(Extension extension) const { return (extensions & extension) != 0; }
  void Set(Extension extension, bool is_used) {
    extensions =
        static_cast<std::uint8_t>(is_used ? extensions | extension : extensions & ~extension);
  }
};

std::string EncodeMetadata(const Metadata& metadata);
// Writes the bytes before the payload, and returns their end.
inline constexpr std::size_t kMetadataHeaderSizeMax = 48;
char* StoreMetadataHeader(char* out, const Metadata& metadata);
// Returns kCorruption for malformed bytes, and kNotSupported for a layout of a later version.
Result<Metadata> DecodeMetadata(std::string_view bytes);
// Works like DecodeMetadata, but leaves the payload in `bytes` instead of copying it.
Result<Metadata> DecodeMetadataHeader(std::string_view& bytes);
// Works like DecodeMetadataHeader. REQUIRES: `metadata` is new.
Status DecodeMetadataHeaderInto(std::string_view& bytes, Metadata& metadata);
// Returns the type of encoded metadata without decoding the rest, or nullopt if it is
// unknown.
std::optional<Type> TypeOfMetadata(std::string_view bytes);
// Returns whether encoded metadata has any extension, without decoding the rest.
bool HasExtensions(std::string_view bytes);
// Returns whether encoded metadata has kReliableQueues, without decoding the rest.
bool HasReliableQueues(std::string_view bytes);
// Returns false if the encoded metadata certainly does not have the body `id`. Metadata that cannot
// be decoded may have any body.
bool MayHaveBody(std::string_view bytes, std::uint64_t id);

// Takes one string off the front of a packed payload. It works like GetLengthPrefixed, with an
// inline path for a size of one byte.
inline bool GetPackedString(std::string_view& in, std::string_view& bytes) {
  if (in.empty()) return false;
  const std::size_t size = static_cast<unsigned char>(in.front());
  if (size >= 0x80 || size >= in.size()) [[unlikely]] {
    // The copies let the compiler keep the arguments in registers.
    std::string_view rest = in, found;
    if (!GetLengthPrefixed(rest, found)) return false;
    in = rest;
    bytes = found;
    return true;
  }
  bytes = {in.data() + 1, size};
  in.remove_prefix(1 + size);
  return true;
}

}  // namespace beachdb::types
