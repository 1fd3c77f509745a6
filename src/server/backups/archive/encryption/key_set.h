// Keeps the data key of an encrypted archive in the store, wrapped with each of the operator's
// keys.
//
// Invariant: the intact key set with the highest number is the valid one. A set is deleted only
// below two equal, intact sets, so neither a race nor one damaged object loses the data key.
//
// A wrong or lost key is kInvalidArgument, because callers work around kCorruption.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "archive/encryption/cipher.h"
#include "archive/encryption/key_file.h"
#include "beachdb/result.h"
#include "objects/object_store.h"

namespace beachdb::archive {

// The wrapped copies of the data key, by the IDs of the keys that unwrap them.
using KeySet = std::map<std::string, std::string>;

std::string EncodeKeySet(const KeySet& set);
// Returns kCorruption for damage, and kNotSupported for a newer version.
Result<KeySet> DecodeKeySet(std::string_view text);

// Returns whether the store has a key set, which means that its archive is encrypted.
Result<bool> HasKeySet(objects::ObjectStore& store);
// Returns kCorruption if the archive is encrypted, but the second copy of its key set is lacking.
Status CheckKeySetCopies(objects::ObjectStore& store);

// Returns the data key, and changes nothing in the store.
Result<SecretKey> ReadDataKey(objects::ObjectStore& store, const KeyFile& file);
// Returns the data key, after it has made sure that the store has two copies of it. A store
// without any gets `known`, which the caller has used there before, or else a new key if it has no
// archive yet.
Result<SecretKey> EstablishDataKey(objects::ObjectStore& store, const KeyFile& file,
                                   const std::optional<SecretKey>& known);

// The IDs of the keys that a rotation concerns.
struct KeyRotation {
  std::vector<std::string> added;
  std::vector<std::string> kept;
  std::vector<std::string> removed;
};
enum class KeyRemoval : std::uint8_t { kRefused, kAllowed };

// Makes the keys of the file the only ones that open the archive. One of them must already do so.
Result<KeyRotation> RotateKeys(objects::ObjectStore& store, const KeyFile& file,
                               KeyRemoval removal);

}  // namespace beachdb::archive
