// Gives values the sizes that they have in the most compact encodings of Redis: listpacks and
// intsets. maxmemory counts these sizes, so that data that has fitted into Redis fits here too.
//
// Invariant: no size exceeds that in Redis, or that of the stored bytes.
#pragma once

#include <cstdint>
#include <string_view>

#include "types/metadata.h"
#include "types/records.h"

namespace beachdb::types {

// The length of the longest 64-bit integer in decimal form.
inline constexpr std::uint64_t kIntegerTextBytesMax = 20;

// Returns whether Redis stores this text as a number.
bool IsIntegerText(std::string_view text);

// Returns the size of one string in a collection of this type. That of a sorted set is a member.
std::uint64_t PackedStringSize(Type type, std::string_view text);
std::uint64_t PackedScoreSize(double score);

// Returns the size of a plain string, or of the elements that are in a collection's metadata.
// EstimatePackedBodySize in body_size.h gives the rest. Malformed metadata counts with its bytes.
std::uint64_t PackedRecordSize(const Record& record);

}  // namespace beachdb::types
