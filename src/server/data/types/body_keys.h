// The engine keys of the records that belong to large collections. They are in the server's
// reserved key space. See docs/internals/formats/collections.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/coding.h"
#include "types/small_bytes.h"

namespace beachdb::types {

inline constexpr std::string_view kBodyPrefix =
    "\xff\xff"
    "e";
inline constexpr std::string_view kOwnerPrefix = "\xff\xffo";
inline constexpr std::string_view kCleanupPrefix = "\xff\xffw";
// The record that holds the latest body ID that was assigned.
inline constexpr std::string_view kLastIdKey = "\xff\xffi";
// All records of search indexes lie in [kLastIndexKey, kIndexesEnd); see search/index_keys.h. The
// first one is a marked put that is no collection.
inline constexpr std::string_view kLastIndexKey = "\xff\xffk";
inline constexpr std::string_view kIndexesEnd = "\xff\xffl";

// The parts of a body. The letter follows the body's ID in each key.
enum class Part : char {
  kChunks = 'c',
  kFieldTtls = 'f',
  kGroups = 'g',
  kProducers = 'i',
  kListElements = 'l',
  kMembers = 'm',
  kNames = 'n',
  kPieces = 'p',
  kScores = 's',
  kTreeNodes = 't',
  kStreamEntries = 'x',
};
// The size of the prefix that all keys of one part share.
inline constexpr std::size_t kPartPrefixSize = kBodyPrefix.size() + sizeof(std::uint64_t) + 1;

// Numbers in keys are big-endian, so that the keys sort in numeric order.
inline void AppendBigEndian(std::string& out, std::uint64_t number) {
  PutFixed64(out, __builtin_bswap64(number));
}
inline std::string BigEndian(std::uint64_t number) {
  std::string bytes;
  AppendBigEndian(bytes, number);
  return bytes;
}
// REQUIRES: `bytes` has at least eight bytes.
inline std::uint64_t ReadBigEndian(std::string_view bytes) {
  return __builtin_bswap64(LoadFixed64(bytes.data()));
}

// The key of one record of a body, for the paths on which an allocation matters.
class PartKey : public SmallBytes<96> {
 public:
  PartKey(std::uint64_t id, Part part) {
    char* const prefix = Extend(kPartPrefixSize);
    StoreFixed64(prefix + kBodyPrefix.copy(prefix, kBodyPrefix.size()), __builtin_bswap64(id));
    prefix[kPartPrefixSize - 1] = static_cast<char>(part);
  }
  PartKey(std::uint64_t id, Part part, std::string_view rest) : PartKey(id, part) { Append(rest); }

  // REQUIRES for both functions: the key holds no name yet.
  PartKey& AppendNumber(std::uint64_t number) {
    StoreFixed64(Extend(sizeof number), __builtin_bswap64(number));
    return *this;
  }
  PartKey& AppendVarint(std::uint32_t number) {
    StoreVarint32(Extend(static_cast<std::size_t>(VarintLength(number))), number);
    return *this;
  }
};

inline std::string KeyWithId(std::string_view prefix, std::uint64_t id) {
  constexpr std::size_t kUsualKeySize = 63;
  std::string key;
  key.reserve(kUsualKeySize);
  AppendBigEndian(key.append(prefix), id);
  return key;
}
// Returns the prefix of all keys of the body. The body's keys end at BodyKey(id + 1).
inline std::string BodyKey(std::uint64_t id) { return KeyWithId(kBodyPrefix, id); }
// Returns the key of the record that names the metadata of the body.
inline std::string OwnerKey(std::uint64_t id) { return KeyWithId(kOwnerPrefix, id); }
// Returns the key of the record that asks for a cleanup of the body `id` at `due_ms`.
inline std::string CleanupKey(std::uint64_t due_ms, std::uint64_t id) {
  std::string key = KeyWithId(kCleanupPrefix, due_ms);
  AppendBigEndian(key, id);
  return key;
}
// Returns the ID in the key of an owner record or of a body's record.
inline std::optional<std::uint64_t> IdOf(std::string_view key) {
  if (key.size() < kOwnerPrefix.size() + sizeof(std::uint64_t)) return std::nullopt;
  return ReadBigEndian(key.substr(kOwnerPrefix.size()));
}

}  // namespace beachdb::types
