#include "archive/encryption/data_keys.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "archive/catalog.h"
#include "archive/names.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

template <typename Map>
std::string KeyIdsOf(const Map& keys) {
  std::string ids;
  for (const auto& entry : keys) ids += (ids.empty() ? "" : ", ") + entry.first;
  return ids;
}

Error NoDataKey(const objects::ObjectStore& store, const StoredKeySets& stored) {
  if (stored.copies.empty()) {
    return {Code::kInvalidArgument,
            fmt::format("{} is not encrypted, or has lost its folders {} and {}: use it without a "
                        "key file, choose a new prefix for an encrypted archive, or put the latest "
                        "copy of either folder back",
                        store.url(), kKeysFolder, kSpareFolder)};
  }
  return {Code::kInvalidArgument,
          fmt::format("all objects in the folders {} and {} of {} are damaged: put their latest "
                      "copy back",
                      kKeysFolder, kSpareFolder, store.url())};
}

Error WrongKeyFile(const objects::ObjectStore& store, const KeySetCopy& valid,
                   const KeyFile& file) {
  return {Code::kInvalidArgument,
          fmt::format("the key file {} has the wrong key ({}): {} needs a file with one of the "
                      "keys {}{}",
                      file.path, KeyIdsOf(file.keys), store.url(), KeyIdsOf(valid.set->wrapped),
                      valid.folder == kSpareFolder
                          ? ", unless " + valid.name() + " is left from a deleted archive"
                          : "")};
}

Result<DataKeys> OpenKeySetCopy(const objects::ObjectStore& store, const KeySetCopy& copy,
                                const KeyFile& file, const DataKeys& known) {
  Result<DataKeys> keys = UnwrapDataKeys(*copy.set, file, known);
  if (keys.ok() || keys.error().code() != Code::kCorruption) return keys;
  return Error(Code::kInvalidArgument,
               fmt::format("someone has changed the object {} of {}: move it out of the archive",
                           copy.name(), store.url()));
}

// Stores a key set in a store that has no intact one. Another writer may be first.
Status CreateFirstKeySet(objects::ObjectStore& store, const StoredKeySets& stored,
                         const KeyFile& file) {
  if (!stored.copies.empty()) return NoDataKey(store, stored);
  ASSIGN_OR_RETURN(const std::set<LogId> logs, FindAllLogs(store));
  // The logs may be those of a writer that has just created the key.
  ASSIGN_OR_RETURN(const bool has_appeared, HasKeySet(store));
  if (has_appeared) return OkStatus();
  if (!logs.empty()) return NoDataKey(store, stored);
  ASSIGN_OR_RETURN(const SecretKey data_key, NewSecretKey());
  ASSIGN_OR_RETURN(const KeySet set, WrapDataKeys({data_key}, file));
  RETURN_IF_ERROR(store.Create(stored.NextName(kKeysFolder), EncodeKeySet(set)));
  return OkStatus();
}

// Returns whether the store has only some of the keys that a writer has used there, as after a
// rollback. A store with none of them is a new archive in an emptied prefix.
bool HasLostDataKey(const DataKeys& stored, const DataKeys& used) {
  return !IncludesDataKeys(stored, used) &&
         std::ranges::find_first_of(stored, used) != stored.end();
}

// Returns the folder that needs another copy of the valid set, or an empty string.
Result<std::string_view> FolderThatLacksCopy(objects::ObjectStore& store,
                                             const StoredKeySets& stored) {
  if (stored.CountValidCopies(kKeysFolder) < kCopiesInKeysFolder) return kKeysFolder;
  if (stored.CountValidCopies(kSpareFolder) > 0) return std::string_view();
  if (stored.copies.back().folder == kSpareFolder) return kSpareFolder;
  // Without a description, a directory that has spare/ would not count as an interrupted backup.
  ASSIGN_OR_RETURN(const std::vector<LogId> logs, ListLogs(store));
  return logs.empty() ? std::string_view() : kSpareFolder;
}

// A rotation may have ended before these copies arrived, and a key that it removed may open them.
Status DeleteSupersededCopies(objects::ObjectStore& store, const StoredKeySets& stored,
                              const std::vector<std::string>& names) {
  for (const KeySetCopy& copy : stored.copies) {
    if (copy.set != stored.valid()->set && std::ranges::count(names, copy.name()) > 0)
      RETURN_IF_ERROR(store.Delete(copy.name()));
  }
  return OkStatus();
}

}  // namespace

Result<OpenedKeySets> OpenKeySets(const objects::ObjectStore& store, const StoredKeySets& stored,
                                  const KeyFile& file) {
  const KeySetCopy* const valid = stored.valid();
  if (valid == nullptr) return NoDataKey(store, stored);
  OpenedKeySets opened;
  ASSIGN_OR_RETURN(opened.valid, OpenKeySetCopy(store, *valid, file, {}));
  if (opened.valid.empty()) return WrongKeyFile(store, *valid, file);
  opened.all = opened.valid;
  for (const KeySetCopy& copy : stored.copies) {
    if (!copy.set || copy.set == valid->set) continue;
    ASSIGN_OR_RETURN(const DataKeys keys, OpenKeySetCopy(store, copy, file, opened.valid));
    if (keys.empty() && copy.set->earlier.empty()) {
      opened.unknown.push_back(copy.name());
    } else if (keys.empty() || !IncludesDataKeys(opened.valid, keys)) {
      opened.unrelated = copy.name();
      opened.all = UniteDataKeys(std::move(opened.all), keys);
    }
  }
  return opened;
}

Error UnrelatedKeySets(const objects::ObjectStore& store, const StoredKeySets& stored,
                       const std::string& name) {
  return {Code::kInvalidArgument,
          fmt::format("the objects {} and {} of {} hold different data keys: to merge them, run "
                      "beach backup rotate-key --yes with a key file that opens both",
                      stored.valid()->name(), name, store.url())};
}

Result<DataKeys> ReadDataKeys(objects::ObjectStore& store, const KeyFile& file) {
  ASSIGN_OR_RETURN(const StoredKeySets stored, ReadKeySets(store));
  ASSIGN_OR_RETURN(OpenedKeySets opened, OpenKeySets(store, stored, file));
  return std::move(opened.all);
}

Result<EstablishedKeys> EstablishDataKeys(objects::ObjectStore& store, const KeyFile& file,
                                          const EstablishedKeys* known,
                                          std::vector<std::string> created) {
  for (int attempt = 0; attempt < kKeySetAttemptsMax; ++attempt) {
    ASSIGN_OR_RETURN(StoredKeySets stored, ReadKeySets(store));
    const auto add_copy = [&](std::string_view folder, const StoredKeySets& source) -> Status {
      created.push_back(stored.NextName(folder));
      RETURN_IF_ERROR(store.Create(created.back(), EncodeKeySet(*source.valid()->set)));
      return OkStatus();
    };
    if (stored.valid() == nullptr) {
      RETURN_IF_ERROR(known != nullptr ? add_copy(kKeysFolder, known->stored)
                                       : CreateFirstKeySet(store, stored, file));
      continue;
    }
    ASSIGN_OR_RETURN(OpenedKeySets opened, OpenKeySets(store, stored, file));
    if (known != nullptr && HasLostDataKey(opened.all, known->keys)) {
      // In spare/, the set becomes valid only if it has more data keys than the others.
      RETURN_IF_ERROR(add_copy(kSpareFolder, known->stored));
      continue;
    }
    if (!opened.unrelated.empty()) return UnrelatedKeySets(store, stored, opened.unrelated);
    ASSIGN_OR_RETURN(const std::string_view folder, FolderThatLacksCopy(store, stored));
    if (!folder.empty()) {
      RETURN_IF_ERROR(add_copy(folder, stored));
      continue;
    }
    for (const std::string& name : opened.unknown) std::erase(created, name);
    RETURN_IF_ERROR(DeleteSupersededCopies(store, stored, created));
    return EstablishedKeys{std::move(stored), std::move(opened.valid)};
  }
  return KeySetsKeepChanging(store);
}

}  // namespace beachdb::archive
