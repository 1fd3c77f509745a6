// Encodes and decodes the IDENTITY file, which holds the database's UUID. The UUID also appears in
// every file header. docs/internals/formats/identity.md specifies the format.
//
//   beachdb-identity 1 <UUID, 8-4-4-4-12> <8 hex digits: CRC-32C of the preceding text>\n
//
// The file is written when the database is created, and never changes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "format/file_header.h"

namespace beachdb {

// The prefix of the line in the IDENTITY file.
inline constexpr std::string_view kIdentityLabel = "beachdb-identity ";

// Returns a random UUID (RFC 9562, version 4) built from 128 random bits.
DatabaseId MakeDatabaseId(std::uint64_t random_high, std::uint64_t random_low);

std::string EncodeIdentity(const DatabaseId& id);
// Returns the UUID in an IDENTITY file. Returns kNotSupported if the line has a newer version, and
// kCorruption, with the expected and the actual contents, if it is malformed.
Result<DatabaseId> DecodeIdentity(std::string_view contents);

}  // namespace beachdb
