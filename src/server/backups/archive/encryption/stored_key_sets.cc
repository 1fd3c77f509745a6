#include "archive/encryption/stored_key_sets.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "archive/catalog.h"
#include "archive/names.h"
#include "archive/text_object.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

// Returns the copies without their sets, the highest number first.
Result<std::vector<KeySetCopy>> ListKeySets(objects::ObjectStore& store, std::string_view folder) {
  std::vector<KeySetCopy> copies;
  for (ObjectLister lister(store, std::string(folder));;) {
    ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
    if (!object) break;
    const KeySetCopy copy{folder,
                          ParsePaddedNumber(object->name.substr(folder.size(), 20)).value_or(0)};
    if (copy.name() == object->name) copies.push_back(copy);
  }
  std::ranges::reverse(copies);
  return copies;
}

// Returns nullopt if a rotation has deleted a copy meanwhile.
Result<std::optional<StoredKeySets>> TryToReadKeySets(objects::ObjectStore& store) {
  StoredKeySets stored;
  for (const std::string_view folder : {kKeysFolder, kSpareFolder}) {
    ASSIGN_OR_RETURN(const std::vector<KeySetCopy> copies, ListKeySets(store, folder));
    stored.copies.insert(stored.copies.end(), copies.begin(), copies.end());
  }
  for (KeySetCopy& copy : stored.copies) {
    ASSIGN_OR_RETURN(const std::optional<std::string> text,
                     store.Read(copy.name(), kKeySetBytesMax));
    if (!text) return std::optional<StoredKeySets>();
    Result<KeySet> decoded = DecodeKeySet(*text);
    if (!decoded.ok() && decoded.error().code() == Code::kCorruption) continue;
    ASSIGN_OR_RETURN(copy.set, std::move(decoded).WithContext(copy.name() + ": "));
  }
  return std::optional(std::move(stored));
}

}  // namespace

std::string KeySetCopy::name() const { return fmt::format("{}{:020}.keys", folder, number); }

const KeySetCopy* StoredKeySets::valid() const {
  const KeySetCopy* best = nullptr;
  for (const KeySetCopy& copy : copies) {
    if (copy.set && (best == nullptr || copy.set->earlier_count() > best->set->earlier_count()))
      best = &copy;
  }
  return best;
}

std::size_t StoredKeySets::CountValidCopies(std::string_view folder) const {
  const KeySetCopy* const best = valid();
  std::size_t count = 0;
  for (const KeySetCopy& copy : copies) {
    if (copy.folder != folder) continue;
    if (best == nullptr || copy.set != best->set) break;
    ++count;
  }
  return count;
}

std::string StoredKeySets::NextName(std::string_view folder) const {
  const auto highest = std::ranges::find(copies, folder, &KeySetCopy::folder);
  return KeySetCopy{folder, highest == copies.end() ? 1 : highest->number + 1}.name();
}

bool IsInKeySetFolder(std::string_view name) {
  return name.starts_with(kKeysFolder) || name.starts_with(kSpareFolder);
}

Error KeySetsKeepChanging(const objects::ObjectStore& store) {
  return {Code::kIoError, fmt::format("the objects in the folder {} of {} keep changing: try again",
                                      kKeysFolder, store.url())};
}

Result<StoredKeySets> ReadKeySets(objects::ObjectStore& store) {
  for (int attempt = 0; attempt < kKeySetAttemptsMax; ++attempt) {
    ASSIGN_OR_RETURN(std::optional<StoredKeySets> stored, TryToReadKeySets(store));
    if (stored) return *std::move(stored);
  }
  return KeySetsKeepChanging(store);
}

Result<bool> HasKeySet(objects::ObjectStore& store) {
  ASSIGN_OR_RETURN(const std::vector<KeySetCopy> copies, ListKeySets(store, kKeysFolder));
  return !copies.empty();
}

Status CheckKeySetCopies(objects::ObjectStore& store) {
  ASSIGN_OR_RETURN(const StoredKeySets stored, ReadKeySets(store));
  if (stored.copies.empty() || stored.CountValidCopies(kKeysFolder) >= kCopiesInKeysFolder)
    return OkStatus();
  return Error(Code::kCorruption,
               fmt::format("{}: a copy of the data key is damaged or missing: run beach backup "
                           "rotate-key with the current key file",
                           kKeysFolder));
}

Result<bool> IsLatestKeySet(objects::ObjectStore& store, const StoredKeySets& stored) {
  const KeySetCopy& highest = stored.copies.front();
  ASSIGN_OR_RETURN(const std::optional<std::string> text,
                   store.Read(highest.name(), kKeySetBytesMax));
  if (text != EncodeKeySet(*highest.set)) return false;
  // A delayed request may have created the copy again after a rotation deleted it.
  ASSIGN_OR_RETURN(const std::optional<std::string> next,
                   store.Read(stored.NextName(kKeysFolder), kKeySetBytesMax));
  return !next;
}

}  // namespace beachdb::archive
