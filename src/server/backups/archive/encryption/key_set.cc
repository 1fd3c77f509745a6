#include "archive/encryption/key_set.h"

#include <algorithm>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "archive/catalog.h"
#include "archive/text_object.h"
#include "base/base64.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

constexpr std::string_view kKeySetLabel = "beachdb-archive-keys";
constexpr std::string_view kKeySetSuffix = ".keys";
constexpr std::string_view kWrappingPurpose = "beachdb data key";
constexpr std::size_t kKeySetBytesMax = 4 * kKeyFileBytesMax;
// Each attempt follows a change of the sets. The limit ends the work on a store that loses objects.
constexpr int kKeySetAttemptsMax = 10;

std::string KeySetName(std::uint64_t number) {
  return fmt::format("{}{:020}{}", kKeysFolder, number, kKeySetSuffix);
}

Error KeySetsKeepChanging(const objects::ObjectStore& store) {
  return {Code::kIoError, fmt::format("the objects in the folder {} of {} keep changing: try again",
                                      kKeysFolder, store.url())};
}

// Returns the numbers of the sets, the highest first.
Result<std::vector<std::uint64_t>> ListKeySets(objects::ObjectStore& store) {
  std::vector<std::uint64_t> numbers;
  for (ObjectLister lister(store, std::string(kKeysFolder));;) {
    ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
    if (!object) break;
    const auto number = ParsePaddedNumber(object->name.substr(kKeysFolder.size(), 20));
    if (number && KeySetName(*number) == object->name) numbers.push_back(*number);
  }
  std::ranges::reverse(numbers);
  return numbers;
}

struct StoredKeySets {
  std::string NextName() const { return KeySetName(numbers.empty() ? 1 : numbers.front() + 1); }

  std::vector<std::uint64_t> numbers;  // the highest first
  KeySet valid = {};                   // is empty if no set is intact
  bool has_two_copies = false;         // whether the two highest sets equal `valid`
};

// Returns nullopt if a rotation has deleted a set meanwhile.
Result<std::optional<StoredKeySets>> TryToReadKeySets(objects::ObjectStore& store) {
  StoredKeySets stored;
  ASSIGN_OR_RETURN(stored.numbers, ListKeySets(store));
  for (std::size_t i = 0; i < stored.numbers.size() && (i < 2 || stored.valid.empty()); ++i) {
    const std::string name = KeySetName(stored.numbers[i]);
    ASSIGN_OR_RETURN(const std::optional<std::string> text, store.Read(name, kKeySetBytesMax));
    if (!text) return std::optional<StoredKeySets>();
    Result<KeySet> decoded = DecodeKeySet(*text);
    if (!decoded.ok() && decoded.error().code() == Code::kCorruption) continue;
    ASSIGN_OR_RETURN(KeySet set, std::move(decoded).WithContext(name + ": "));
    stored.has_two_copies = set == stored.valid;
    if (stored.valid.empty()) stored.valid = std::move(set);
  }
  return std::optional(std::move(stored));
}

Result<StoredKeySets> ReadKeySets(objects::ObjectStore& store) {
  for (int attempt = 0; attempt < kKeySetAttemptsMax; ++attempt) {
    ASSIGN_OR_RETURN(std::optional<StoredKeySets> stored, TryToReadKeySets(store));
    if (stored) return *std::move(stored);
  }
  return KeySetsKeepChanging(store);
}

Result<KeySet> WrapDataKey(const SecretKey& data_key, const KeyFile& file) {
  KeySet set;
  for (const auto& [id, key] : file.keys) {
    ASSIGN_OR_RETURN(set[id],
                     EncryptChunks(key, kWrappingPurpose, {data_key.data(), data_key.size()}));
  }
  return set;
}

template <typename Map>
std::string KeyIdsOf(const Map& keys) {
  std::string ids;
  for (const auto& entry : keys) ids += (ids.empty() ? "" : ", ") + entry.first;
  return ids;
}

Error NoDataKey(const objects::ObjectStore& store, const StoredKeySets& stored) {
  if (stored.numbers.empty()) {
    return {Code::kInvalidArgument,
            fmt::format("{0} is not encrypted, or has lost its folder {1}: use it without a key "
                        "file, choose a new prefix for an encrypted archive, or put {1} back",
                        store.url(), kKeysFolder)};
  }
  return {Code::kInvalidArgument,
          fmt::format("all objects in the folder {} of {} are damaged: put a copy of them back",
                      kKeysFolder, store.url())};
}

Result<SecretKey> UnwrapDataKey(const objects::ObjectStore& store, const StoredKeySets& stored,
                                const KeyFile& file) {
  if (stored.valid.empty()) return NoDataKey(store, stored);
  for (const auto& [id, wrapped] : stored.valid) {
    const auto key = file.keys.find(id);
    if (key == file.keys.end()) continue;
    const Result<std::string> plain = DecryptChunks(key->second, kWrappingPurpose, wrapped);
    if (!plain.ok() && plain.error().code() != Code::kCorruption) return plain.error();
    SecretKey data_key;
    if (!plain.ok() || plain->size() != data_key.size()) {
      return Error(Code::kInvalidArgument,
                   fmt::format("someone has changed the folder {} of {}: put a copy of it back",
                               kKeysFolder, store.url()));
    }
    std::ranges::copy(*plain, data_key.begin());
    return data_key;
  }
  return Error(Code::kInvalidArgument,
               fmt::format("the key file {} has the wrong key ({}): {} needs a file with one of "
                           "the keys {}",
                           file.path, KeyIdsOf(file.keys), store.url(), KeyIdsOf(stored.valid)));
}

// Stores a key set in a store that has no intact one. Another writer may be first.
Status CreateFirstKeySet(objects::ObjectStore& store, const StoredKeySets& stored,
                         const KeyFile& file, const std::optional<SecretKey>& known) {
  if (!known) {
    if (!stored.numbers.empty()) return NoDataKey(store, stored);
    ASSIGN_OR_RETURN(const std::set<LogId> logs, FindAllLogs(store));
    // The logs may be those of a writer that has just created the key.
    ASSIGN_OR_RETURN(const bool has_appeared, HasKeySet(store));
    if (has_appeared) return OkStatus();
    if (!logs.empty()) return NoDataKey(store, stored);
  }
  ASSIGN_OR_RETURN(const SecretKey data_key, known ? Result<SecretKey>(*known) : NewSecretKey());
  ASSIGN_OR_RETURN(const KeySet set, WrapDataKey(data_key, file));
  RETURN_IF_ERROR(store.Create(stored.NextName(), EncodeKeySet(set)));
  return OkStatus();
}

KeyRotation CompareKeys(const KeySet& set, const KeyFile& file) {
  KeyRotation rotation;
  for (const auto& [id, key] : file.keys)
    (set.contains(id) ? rotation.kept : rotation.added).push_back(id);
  for (const auto& [id, wrapped] : set) {
    if (!file.keys.contains(id)) rotation.removed.push_back(id);
  }
  return rotation;
}

}  // namespace

std::string EncodeKeySet(const KeySet& set) {
  std::string text = BeginTextObject(kKeySetLabel, {});
  for (const auto& [id, wrapped] : set)
    text += fmt::format("key {} {}\n", id, Base64Encode(wrapped));
  return EndTextObject(std::move(text));
}

Result<KeySet> DecodeKeySet(std::string_view text) {
  ASSIGN_OR_RETURN(TextObjectReader reader, TextObjectReader::Open(text, kKeySetLabel));
  if (reader.log() != LogId{}) return reader.Malformed("the timeline 0 and the log 0");
  KeySet set;
  while (set.empty() || !reader.at_end()) {
    ASSIGN_OR_RETURN(std::string_view line, reader.Take("key"));
    const std::string_view id = TakeField(line, ' ');
    std::optional<std::string> wrapped = Base64Decode(line);
    if (!ParseHexDigits(id, 16) || !wrapped || (!set.empty() && id <= set.rbegin()->first))
      return reader.Malformed(R"("key <ascending ID> <base64>")");
    set.emplace(id, *std::move(wrapped));
  }
  return set;
}

Result<bool> HasKeySet(objects::ObjectStore& store) {
  ASSIGN_OR_RETURN(const std::vector<std::uint64_t> numbers, ListKeySets(store));
  return !numbers.empty();
}

Status CheckKeySetCopies(objects::ObjectStore& store) {
  ASSIGN_OR_RETURN(const StoredKeySets stored, ReadKeySets(store));
  if (stored.numbers.empty() || stored.has_two_copies) return OkStatus();
  return Error(Code::kCorruption,
               fmt::format("{}: a copy of the data key is damaged or missing: run beach backup "
                           "rotate-key with the current key file",
                           kKeysFolder));
}

Result<SecretKey> ReadDataKey(objects::ObjectStore& store, const KeyFile& file) {
  ASSIGN_OR_RETURN(const StoredKeySets stored, ReadKeySets(store));
  return UnwrapDataKey(store, stored, file);
}

Result<SecretKey> EstablishDataKey(objects::ObjectStore& store, const KeyFile& file,
                                   const std::optional<SecretKey>& known) {
  for (int attempt = 0; attempt < kKeySetAttemptsMax; ++attempt) {
    ASSIGN_OR_RETURN(const StoredKeySets stored, ReadKeySets(store));
    if (stored.valid.empty()) {
      RETURN_IF_ERROR(CreateFirstKeySet(store, stored, file, known));
      continue;
    }
    ASSIGN_OR_RETURN(const SecretKey data_key, UnwrapDataKey(store, stored, file));
    if (stored.has_two_copies) return data_key;
    RETURN_IF_ERROR(store.Create(stored.NextName(), EncodeKeySet(stored.valid)));
  }
  return KeySetsKeepChanging(store);
}

Result<KeyRotation> RotateKeys(objects::ObjectStore& store, const KeyFile& file,
                               KeyRemoval removal) {
  ASSIGN_OR_RETURN(StoredKeySets stored, ReadKeySets(store));
  const KeySet old_set = stored.valid;
  ASSIGN_OR_RETURN(const SecretKey data_key, UnwrapDataKey(store, stored, file));
  const KeyRotation rotation = CompareKeys(old_set, file);
  if (!rotation.removed.empty() && removal == KeyRemoval::kRefused) {
    return Error(Code::kInvalidArgument,
                 fmt::format("{} lacks the key {}, which would no longer open the archive: add "
                             "--yes when every server has a key of this file",
                             file.path, fmt::join(rotation.removed, " and the key ")));
  }
  ASSIGN_OR_RETURN(const KeySet new_set, WrapDataKey(data_key, file));
  for (int attempt = 0; stored.valid != new_set || !stored.has_two_copies; ++attempt) {
    // A third set is that of another rotation.
    if (attempt == kKeySetAttemptsMax || (stored.valid != old_set && stored.valid != new_set))
      return KeySetsKeepChanging(store);
    RETURN_IF_ERROR(store.Create(stored.NextName(), EncodeKeySet(new_set)));
    ASSIGN_OR_RETURN(stored, ReadKeySets(store));
  }
  for (std::size_t i = 2; i < stored.numbers.size(); ++i)
    RETURN_IF_ERROR(store.Delete(KeySetName(stored.numbers[i])));
  return rotation;
}

}  // namespace beachdb::archive
