// The structure of an RDB file. See docs/internals/formats/rdb.md.
//
//   file   = ("REDIS" 4 digits | "VALKEY" 3 digits), item*, 0xff, checksum
//   item   = opcode, operands | encoding, string (the key), value
//   length = 00xxxxxx | 01xxxxxx, 1 byte | 0x80, 4 bytes | 0x81, 8 bytes        (big-endian)
//   string = length, bytes | 0xc0, int8 | 0xc1, int16 | 0xc2, int32
//          | 0xc3, length (compressed), length (original), LZF data
//
// Fixed-size numbers are little-endian. The checksum is the CRC-64 of all preceding bytes.
#pragma once

#include <compare>
#include <cstdint>
#include <string_view>

namespace beachdb::rdb {

// Redis and Valkey assign different meanings to the encodings and opcodes that were added after
// version 11. Valkey numbers its own versions from 80.
inline constexpr std::uint32_t kFirstValkeyVersion = 80;
inline constexpr std::uint32_t kFirstVersionWithChecksum = 5;
inline constexpr std::uint16_t kVersionOfRedis5 = 9;
inline constexpr std::uint16_t kFirstVersionWithStream2 = 10;
inline constexpr std::uint16_t kFirstVersionWithStream3 = 11;
inline constexpr std::uint16_t kFirstVersionWithFieldTtls = 12;
inline constexpr std::uint16_t kFirstVersionWithStream5 = 14;
// Files are written in the version of Redis 7.0, which every later Redis and every Valkey loads,
// unless fields of a hash have TTLs, or a stream has producers or released entries.
inline constexpr std::uint16_t kWrittenVersion = 10;

// The server for which a file is written. Neither reads the other's encoding of field TTLs.
enum class Product : std::uint8_t { kRedis, kValkey };
constexpr std::uint16_t VersionWithFieldTtls(Product product) {
  return product == Product::kValkey ? kFirstValkeyVersion : kFirstVersionWithFieldTtls;
}

// Only a writer needs kHashWithTtls. A reader reports every hash as kHash.
enum class ValueType : std::uint8_t {
  kString,
  kHash,
  kList,
  kSet,
  kSortedSet,
  kStream,
  kHashWithTtls,
  kJson,
  kBloom,
};

// The byte that precedes a key, and says how its value is stored.
enum class Encoding : std::uint8_t {
  kString = 0,
  kList = 1,
  kSet = 2,
  kSortedSetWithTextScores = 3,
  kHash = 4,
  kSortedSet = 5,
  kPrereleaseModule = 6,
  kModule = 7,
  kHashZipmap = 9,
  kListZiplist = 10,
  kSetIntset = 11,
  kSortedSetZiplist = 12,
  kHashZiplist = 13,
  kListOfZiplists = 14,
  kStream1 = 15,
  kHashListpack = 16,
  kSortedSetListpack = 17,
  kListOfListpacks = 18,
  kStream2 = 19,
  kSetListpack = 20,
  kStream3 = 21,
  kValkeyHashWithTtls = 22,
  // The following encodings exist only in Redis.
  kPrereleaseHashWithTtls = 22,
  kPrereleaseHashListpackWithTtls = 23,
  kHashWithTtls = 24,
  kHashListpackWithTtls = 25,
  kStream4 = 26,
  kStream5 = 27,
  kArray = 28,
  kHashListpackWithOwnTemplate = 29,
  kHashListpackWithTemplateId = 30,
  kHashWithOwnTemplate = 31,
  kHashWithTemplateId = 32,
};

// The value of a module starts with the ID of its type, which has nine characters of six bits each,
// and then a version of ten bits. Its fields follow, and each starts with a tag.
inline constexpr std::string_view kModuleNameAlphabet =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
inline constexpr int kModuleVersionBits = 10;
constexpr std::uint64_t ModuleId(std::string_view name, std::uint64_t version) {
  std::uint64_t id = 0;
  for (const char letter : name) id = id << 6 | kModuleNameAlphabet.find(letter);
  return id << kModuleVersionBits | version;
}
inline constexpr std::uint64_t kJsonModuleId = ModuleId("ReJSON-RL", 3);
// Redis sets other bits for the same items, so it must not take this type for its own filter.
inline constexpr std::uint64_t kBloomModuleId = ModuleId("BeachDBbf", 1);
enum class ModuleTag : std::uint8_t { kEnd, kSigned, kUnsigned, kFloat, kDouble, kString };

enum class Opcode : std::uint8_t {
  kHashTemplate = 242,  // only in Redis
  kKeyMetadata = 243,   // only in Redis
  kSlotImport = 243,    // only in Valkey
  kSlotSizes = 244,
  kFunction = 245,
  kModuleData = 247,
  kIdleTime = 248,
  kFrequency = 249,
  kAuxField = 250,
  kDatabaseSizes = 251,
  kExpiryMs = 252,
  kExpirySeconds = 253,
  kSelectDatabase = 254,
  kEnd = 255,
};

struct StreamId {
  std::uint64_t ms = 0;
  std::uint64_t sequence = 0;

  auto operator<=>(const StreamId&) const = default;
};
// The flags of an entry in a node of a stream.
inline constexpr std::int64_t kEntryIsDeleted = 1;
inline constexpr std::int64_t kEntryHasNodeFields = 2;

// Returns the checksum of the bytes that `checksum` covers, followed by `bytes`. The checksum of no
// bytes is 0.
std::uint64_t ExtendChecksum(std::uint64_t checksum, std::string_view bytes);

}  // namespace beachdb::rdb
