#include "archive/encryption/key_rotation.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include <fmt/format.h>

#include "archive/encryption/data_keys.h"
#include "archive/encryption/key_set.h"
#include "archive/encryption/stored_key_sets.h"
#include "archive/names.h"
#include "base/strings.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

KeyRotation CompareKeys(const KeySet& set, const KeyFile& file) {
  KeyRotation rotation;
  for (const auto& [id, key] : file.keys)
    (set.wrapped.contains(id) ? rotation.kept : rotation.added).push_back(id);
  for (const auto& [id, wrapped] : set.wrapped) {
    if (!file.keys.contains(id)) rotation.removed.push_back(id);
  }
  return rotation;
}

Error RemovalNeedsConsent(const KeyFile& file, const KeyRotation& rotation) {
  return {Code::kInvalidArgument,
          fmt::format("{} lacks the key {}, which would no longer open the archive, and after a "
                      "removal, programs of release 0.5.0 can neither archive nor restore: add "
                      "--yes when every server is upgraded and has a key of this file",
                      file.path, fmt::join(rotation.removed, " and the key "))};
}

// Makes `set` the valid one in place of that of `stored`. It stops if it sees another rotation.
Result<StoredKeySets> ReplaceKeySet(objects::ObjectStore& store, StoredKeySets stored,
                                    const KeySet& set, const KeyFile& file) {
  const std::string text = EncodeKeySet(set);
  if (text.size() > kKeySetBytesMax) {
    return Error(Code::kInvalidArgument,
                 fmt::format("the keys of {} would exceed the limit of {}: start a new prefix",
                             store.url(), FormatBytes(kKeySetBytesMax)));
  }
  const KeySet old_set = *stored.valid()->set;
  std::vector<std::string> created;
  // A writer may take the name for another copy of the old set.
  for (int attempt = 0; stored.valid() != nullptr && stored.valid()->set == old_set; ++attempt) {
    if (attempt == kKeySetAttemptsMax) return KeySetsKeepChanging(store);
    created.push_back(stored.NextName(kKeysFolder));
    RETURN_IF_ERROR(store.Create(created.back(), text));
    ASSIGN_OR_RETURN(stored, ReadKeySets(store));
  }
  ASSIGN_OR_RETURN(EstablishedKeys now, EstablishDataKeys(store, file, nullptr, created));
  if (now.stored.valid()->set != set) return KeySetsKeepChanging(store);
  return std::move(now.stored);
}

// Deletes all but the highest copies of each folder, which hold the valid set. A copy that the file
// does not open is deleted only if the operator has agreed to remove the keys that the file lacks.
Status DeleteOtherCopies(objects::ObjectStore& store, const StoredKeySets& stored,
                         const KeyFile& file, KeyRemoval removal) {
  ASSIGN_OR_RETURN(const OpenedKeySets opened, OpenKeySets(store, stored, file));
  const auto spare = std::ranges::find(stored.copies, kSpareFolder, &KeySetCopy::folder);
  for (auto copy = stored.copies.begin() + kCopiesInKeysFolder; copy != stored.copies.end();
       ++copy) {
    const bool is_unknown = std::ranges::count(opened.unknown, copy->name()) > 0;
    if (copy == spare || (is_unknown && removal == KeyRemoval::kRefused)) continue;
    RETURN_IF_ERROR(store.Delete(copy->name()));
  }
  return OkStatus();
}

}  // namespace

Result<KeyRotation> RotateKeys(objects::ObjectStore& store, const KeyFile& file,
                               KeyRemoval removal) {
  ASSIGN_OR_RETURN(const StoredKeySets before, ReadKeySets(store));
  ASSIGN_OR_RETURN(OpenedKeySets opened, OpenKeySets(store, before, file));
  const KeyRotation rotation = CompareKeys(*before.valid()->set, file);
  if (removal == KeyRemoval::kAllowed) {
    ASSIGN_OR_RETURN(const SecretKey data_key, NewSecretKey());
    opened.all.insert(opened.all.begin(), data_key);
  } else if (!opened.unrelated.empty()) {
    return UnrelatedKeySets(store, before, opened.unrelated);
  } else if (!rotation.removed.empty()) {
    return RemovalNeedsConsent(file, rotation);
  }
  ASSIGN_OR_RETURN(const KeySet set, WrapDataKeys(opened.all, file));
  ASSIGN_OR_RETURN(const StoredKeySets after, ReplaceKeySet(store, before, set, file));
  RETURN_IF_ERROR(DeleteOtherCopies(store, after, file, removal));
  return rotation;
}

}  // namespace beachdb::archive
