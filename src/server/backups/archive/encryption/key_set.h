// A key set holds the data keys of an encrypted archive, wrapped with each of the operator's keys.
// docs/internals/formats/archive-encryption.md specifies it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "archive/encryption/cipher.h"
#include "archive/encryption/key_file.h"
#include "beachdb/result.h"

namespace beachdb::archive {

inline constexpr std::size_t kKeySetBytesMax = 64u << 10;

// Distinct data keys, the newest first.
using DataKeys = std::vector<SecretKey>;

bool IncludesDataKeys(const DataKeys& all, const DataKeys& some);
// Returns `first`, followed by the keys that only `second` has.
DataKeys UniteDataKeys(DataKeys first, const DataKeys& second);

struct KeySet {
  std::uint64_t earlier_count() const { return DecryptedSize(earlier.size()) / sizeof(SecretKey); }

  // The newest data key, by the IDs of the operator's keys that unwrap it.
  std::map<std::string, std::string> wrapped;
  // The other data keys, encrypted with the newest. It is empty in version 1.
  std::string earlier;

  friend bool operator==(const KeySet&, const KeySet&) = default;
};

std::string EncodeKeySet(const KeySet& set);
// Returns kCorruption for damage, and kNotSupported for a newer version.
Result<KeySet> DecodeKeySet(std::string_view text);

// Returns a set that each key of the file opens. REQUIRES: `keys` is not empty.
Result<KeySet> WrapDataKeys(const DataKeys& keys, const KeyFile& file);
// Returns the data keys of the set, or none if it does not open. A key of the file opens it, and so
// does its newest data key among `known`, if the set has version 2. Returns kCorruption if the set
// fails its authentication.
Result<DataKeys> UnwrapDataKeys(const KeySet& set, const KeyFile& file, const DataKeys& known = {});

}  // namespace beachdb::archive
