// Reads strings for commands, so that they treat both layouts alike (see types/string/string.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "service/call.h"
#include "types/string/string.h"

namespace beachdb::service {

inline types::Record RecordOf(std::string_view key, const Value& value) {
  return {key, value.bytes, value.expires_at_ms, value.is_metadata};
}

// Returns the string under the key in argument i, or an empty one if the key does not exist. It
// counts as work only the bytes that the caller then reads.
Result<types::String> OpenString(Call& call, std::size_t i);
// Works like OpenString, for a value that Call::Get has returned.
Result<types::String> OpenString(Call& call, std::string_view key, const Found& stored);

// Provides the memory in which a string in chunks is put together. A result is valid until the
// reader is used again or destroyed, and no longer than the stored value.
class StringReader {
 public:
  explicit StringReader(Call& call) : call_(call) {}

  // Returns the whole string under the key in argument i, or nullopt if the key does not exist.
  // Returns WRONGTYPE if the key holds anything else.
  Result<Found> Get(std::size_t i);
  // Returns a string in chunks as if it were a plain one, and any other value as it is.
  Result<Found> Resolve(std::string_view key, const Found& stored) {
    if (stored && types::IsChunkedString(RecordOf(key, *stored))) return Join(key, *stored);
    return stored;
  }
  // Returns the bytes in [begin, end). REQUIRES: begin <= end <= string.size().
  Result<std::string_view> Read(const types::String& string, std::uint64_t begin,
                                std::uint64_t end);

 private:
  Result<Found> Join(std::string_view key, const Value& metadata);

  Call& call_;
  std::optional<Charge> charge_;
  std::string buffer_;
};

}  // namespace beachdb::service
