// The ID of a stream entry, and its encodings in keys and in values.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/coding.h"
#include "types/body_keys.h"

namespace beachdb::types {

struct StreamId {
  std::uint64_t ms = 0;
  std::uint64_t sequence = 0;

  auto operator<=>(const StreamId&) const = default;
  // Return the adjacent IDs. Both wrap around at the ends of the range of IDs.
  StreamId Next() const { return {sequence == UINT64_MAX ? ms + 1 : ms, sequence + 1}; }
  StreamId Previous() const { return {sequence == 0 ? ms - 1 : ms, sequence - 1}; }
};
inline constexpr StreamId kMinStreamId, kMaxStreamId{UINT64_MAX, UINT64_MAX};

// In a key, an ID is two big-endian numbers, so that the keys sort like the IDs.
inline constexpr std::size_t kStreamIdKeySize = 16;
inline std::string WithStreamId(std::string prefix, StreamId id) {
  AppendBigEndian(prefix, id.ms);
  AppendBigEndian(prefix, id.sequence);
  return prefix;
}
inline void AppendStreamId(PartKey& key, StreamId id) {
  key.AppendNumber(id.ms).AppendNumber(id.sequence);
}
// REQUIRES: `bytes` has at least kStreamIdKeySize bytes.
inline StreamId ReadStreamId(std::string_view bytes) {
  return {ReadBigEndian(bytes), ReadBigEndian(bytes.substr(sizeof(std::uint64_t)))};
}

// In a value, an ID is two varints.
inline void PutStreamId(std::string& out, StreamId id) { PutVarints(out, id.ms, id.sequence); }
inline bool GetStreamId(std::string_view& in, StreamId& id) {
  return GetVarint64(in, id.ms) && GetVarint64(in, id.sequence);
}

}  // namespace beachdb::types
