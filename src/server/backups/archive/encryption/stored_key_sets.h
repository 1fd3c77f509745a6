// Finds the copies of the key sets in a store, and chooses the valid set. Nothing here needs a key
// or changes the store.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "archive/encryption/key_set.h"
#include "beachdb/result.h"
#include "objects/object_store.h"

namespace beachdb::archive {

// Each attempt follows a change of the sets. The limit ends the work on a store that loses objects.
inline constexpr int kKeySetAttemptsMax = 10;
inline constexpr std::size_t kCopiesInKeysFolder = 2;

struct KeySetCopy {
  std::string name() const;

  std::string_view folder;  // kKeysFolder or kSpareFolder
  std::uint64_t number = 0;
  std::optional<KeySet> set = std::nullopt;  // is missing if the object is damaged
};

struct StoredKeySets {
  // Returns the first of the intact copies with the most data keys, or null if none is intact.
  const KeySetCopy* valid() const;
  // Returns how many of the folder's highest copies in a row hold the valid set.
  std::size_t CountValidCopies(std::string_view folder) const;
  // Returns the name that follows the highest one of the folder.
  std::string NextName(std::string_view folder) const;

  std::vector<KeySetCopy> copies;  // keys/ before spare/, and in each the highest number first
};

bool IsInKeySetFolder(std::string_view name);
Error KeySetsKeepChanging(const objects::ObjectStore& store);

Result<StoredKeySets> ReadKeySets(objects::ObjectStore& store);
// Returns whether keys/ has a key set, which means that the archive is encrypted.
Result<bool> HasKeySet(objects::ObjectStore& store);
// Returns kCorruption if the archive is encrypted, but keys/ lacks two copies of the valid set.
Status CheckKeySetCopies(objects::ObjectStore& store);
// Returns false if a rotation may have ended since `stored` was read. It costs two reads, which
// stores price far lower than a listing. REQUIRES: the first copy of `stored` is intact.
Result<bool> IsLatestKeySet(objects::ObjectStore& store, const StoredKeySets& stored);

}  // namespace beachdb::archive
