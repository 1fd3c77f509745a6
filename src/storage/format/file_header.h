// Defines the 64-byte header of WAL, MANIFEST and table files. The header identifies the file type,
// the database and the file number. docs/internals/formats/file_header.md specifies the format.
//
//   offset  size  field
//        0     8  magic                 BEACHWAL, BEACHMAN or BEACHSST
//        8     4  format version        1
//       12     4  incompatible features a reader rejects the file if it sees an unknown bit
//       16     4  compatible features   a reader ignores unknown bits
//       20     4  zero
//       24    16  database identity     UUID of the database that wrote the file
//       40     8  file number           the number in the file name
//       48     8  creation time         microseconds since 1970, UTC; informational only
//       56     4  zero
//       60     4  checksum              CRC-32C of the preceding 60 bytes
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb {

using DatabaseId = std::array<unsigned char, 16>;

// Returns `id` in the usual UUID notation of 8-4-4-4-12 hex digits.
std::string FormatDatabaseId(const DatabaseId& id);
Result<DatabaseId> ParseDatabaseId(std::string_view text);

// Identifies a file by its database and its file number. The checksum of every block and record
// includes this identity and the offset of the data. A block or record at the wrong offset, in the
// wrong file or in the wrong database therefore fails its checksum.
struct FileIdentity {
  DatabaseId database{};
  std::uint64_t number = 0;

  friend bool operator==(const FileIdentity&, const FileIdentity&) = default;
};

// BoundChecksum returns a checksum that ties `bytes` to the file and the offset at which they are
// stored. The checksum is the CRC-32C of the database identity, the file number (8 bytes), the
// offset (8 bytes) and `bytes`. The caller computes the CRC of the database identity and the file
// number once per file, with IdentityChecksum, and passes it as `seed`.
//
// If the CRC is 0, BoundChecksum returns kZeroChecksumStandIn instead. A valid checksum is thus
// never 0, so a block that was overwritten with zeros always fails verification.
inline constexpr std::uint32_t kZeroChecksumStandIn = 0xffffffff;
std::uint32_t IdentityChecksum(const FileIdentity& file);
std::uint32_t BoundChecksum(std::uint32_t seed, std::uint64_t offset, std::string_view bytes);
// Returns the checksum of the concatenation of `bytes` and `more`.
std::uint32_t BoundChecksum(std::uint32_t seed, std::uint64_t offset, std::string_view bytes,
                            std::string_view more);

inline constexpr std::size_t kFileHeaderSize = 64;
inline constexpr std::uint32_t kFormatVersion = 1;
// A flag in FileHeader::incompatible_features. It is set if the file may contain values whose
// expiry time is in milliseconds (Kind::kPutExpiringMs). In the header of a MANIFEST, the flag
// means that any file of the database may contain such values.
inline constexpr std::uint32_t kFeatureMillisecondTtl = 1;
// This flag works like kFeatureMillisecondTtl, but announces marked puts (Kind::kPutMarked).
inline constexpr std::uint32_t kFeatureMarkedPut = 2;
// This flag announces marked puts whose value begins with a byte of 0x80 or more. The engine treats
// them like other marked puts. The flag only keeps out builds whose server cannot read them.
inline constexpr std::uint32_t kFeatureExtendedPut = 4;
// This flag announces value tables and references to their values (kv/reference.h).
inline constexpr std::uint32_t kFeatureValueTables = 8;
// This flag works like kFeatureExtendedPut, for a first byte of 0xC0 or more. Release 0.4.0 wrote
// such values without the flag, so a reader must not require it.
inline constexpr std::uint32_t kFeatureReceiptPut = 16;
// This flag works like kFeatureExtendedPut, for a first byte of 0xE0 or more.
inline constexpr std::uint32_t kFeatureUsersPut = 32;
// The feature bits that this build understands in the header's "incompatible features" field. A
// file that has any other bit set in that field is rejected.
inline constexpr std::uint32_t kKnownIncompatible = kFeatureMillisecondTtl | kFeatureMarkedPut |
                                                    kFeatureExtendedPut | kFeatureValueTables |
                                                    kFeatureReceiptPut | kFeatureUsersPut;
inline constexpr std::string_view kWalMagic = "BEACHWAL";
inline constexpr std::string_view kManifestMagic = "BEACHMAN";
inline constexpr std::string_view kTableMagic = "BEACHSST";

struct FileHeader {
  std::string magic;  // 8 characters that identify the file type
  std::uint32_t version = kFormatVersion;
  std::uint32_t incompatible_features = 0;
  std::uint32_t compatible_features = 0;
  FileIdentity identity;
  std::uint64_t created_micros = 0;
};

std::string EncodeFileHeader(const FileHeader& header);
// Parses, validates and returns a file header. Returns kCorruption if the header is truncated or
// has the wrong magic or checksum. Returns kNotSupported if the header has a newer format version
// or an unknown incompatible feature. Each error message gives the expected and the actual value.
Result<FileHeader> DecodeFileHeader(std::string_view bytes, std::string_view want_magic);
// Works like DecodeFileHeader, and also checks that the header contains the database ID and file
// number in `want`. If they differ, returns kCorruption with the values that were found.
Result<FileHeader> CheckFileHeader(std::string_view bytes, std::string_view want_magic,
                                   const FileIdentity& want);

}  // namespace beachdb
