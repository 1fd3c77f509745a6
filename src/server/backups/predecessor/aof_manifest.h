// Parses the manifest in which Redis 7 and later list their append-only files:
//
//   file appendonly.aof.2.base.rdb seq 2 type b      the base, of which there is at most one
//   file appendonly.aof.1.incr.aof seq 1 type h      a file that the base has replaced
//   file appendonly.aof.2.incr.aof seq 2 type i      later writes, in the order of `seq`
//
// While the files lack writes, the server puts a sentence before these lines. Redis and Valkey
// then refuse to start, and print that sentence.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"

namespace beachdb::predecessor {

// Each such sentence starts with this word.
inline constexpr std::string_view kBlockPrefix = "BeachDB ";

// Returns the manifest without that sentence.
std::string_view WithoutBlock(std::string_view text);
// Returns the line that lists `name` as the base.
std::string BaseLine(std::string_view name, std::uint64_t sequence);

// Returns the names of the files to replay, in their order. There is at least one. Returns
// kInvalidArgument, with the line, if the manifest is malformed.
Result<std::vector<std::string>> ParseAofManifest(std::string_view text);

}  // namespace beachdb::predecessor
