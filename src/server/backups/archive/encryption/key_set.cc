#include "archive/encryption/key_set.h"

#include <algorithm>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "archive/text_object.h"
#include "base/base64.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

constexpr std::string_view kKeySetLabel = "beachdb-archive-keys";
constexpr std::uint64_t kVersionWithEarlierKeys = 2;
constexpr std::string_view kWrappingPurpose = "beachdb data key";
constexpr std::string_view kEarlierKeysPurpose = "beachdb earlier data keys";

Result<DataKeys> DecryptDataKeys(const SecretKey& key, std::string_view purpose,
                                 const std::string& chunks) {
  ASSIGN_OR_RETURN(const std::string plain, DecryptChunks(key, purpose, chunks));
  if (plain.empty() || plain.size() % sizeof(SecretKey) != 0)
    return Error(Code::kCorruption, fmt::format("want data keys, found {} bytes", plain.size()));
  DataKeys keys(plain.size() / sizeof(SecretKey));
  for (std::size_t i = 0; i < keys.size(); ++i)
    plain.copy(keys[i].data(), sizeof(SecretKey), i * sizeof(SecretKey));
  return keys;
}

Result<DataKeys> WithEarlierKeys(const SecretKey& newest, const KeySet& set) {
  if (set.earlier.empty()) return DataKeys{newest};
  ASSIGN_OR_RETURN(DataKeys keys, DecryptDataKeys(newest, kEarlierKeysPurpose, set.earlier));
  keys.insert(keys.begin(), newest);
  return keys;
}

}  // namespace

bool IncludesDataKeys(const DataKeys& all, const DataKeys& some) {
  return UniteDataKeys(all, some).size() == all.size();
}

DataKeys UniteDataKeys(DataKeys first, const DataKeys& second) {
  for (const SecretKey& key : second) {
    if (std::ranges::find(first, key) == first.end()) first.push_back(key);
  }
  return first;
}

std::string EncodeKeySet(const KeySet& set) {
  std::string text =
      BeginTextObject(kKeySetLabel, {}, set.earlier.empty() ? 1 : kVersionWithEarlierKeys);
  for (const auto& [id, wrapped] : set.wrapped)
    text += fmt::format("key {} {}\n", id, Base64Encode(wrapped));
  if (!set.earlier.empty()) text += fmt::format("earlier {}\n", Base64Encode(set.earlier));
  return EndTextObject(std::move(text));
}

Result<KeySet> DecodeKeySet(std::string_view text) {
  ASSIGN_OR_RETURN(TextObjectReader reader,
                   TextObjectReader::Open(text, kKeySetLabel, kVersionWithEarlierKeys));
  if (reader.log() != LogId{}) return reader.Malformed("the timeline 0 and the log 0");
  KeySet set;
  while (set.wrapped.empty() || reader.is_at("key ")) {
    ASSIGN_OR_RETURN(std::string_view line, reader.Take("key"));
    const std::string_view id = TakeField(line, ' ');
    std::optional<std::string> wrapped = Base64Decode(line);
    if (!ParseHexDigits(id, 16) || !wrapped ||
        (!set.wrapped.empty() && id <= set.wrapped.rbegin()->first))
      return reader.Malformed(R"("key <ascending ID> <base64>")");
    set.wrapped.emplace(id, *std::move(wrapped));
  }
  if (reader.version() == kVersionWithEarlierKeys) {
    ASSIGN_OR_RETURN(const std::string_view line, reader.Take("earlier"));
    set.earlier = Base64Decode(line).value_or("");
    if (set.earlier_count() == 0) return reader.Malformed(R"("earlier <base64 of data keys>")");
  }
  if (!reader.at_end()) return reader.Malformed(R"("end" after this line)");
  return set;
}

Result<KeySet> WrapDataKeys(const DataKeys& keys, const KeyFile& file) {
  const SecretKey& newest = keys.front();
  KeySet set;
  for (const auto& [id, key] : file.keys) {
    ASSIGN_OR_RETURN(set.wrapped[id],
                     EncryptChunks(key, kWrappingPurpose, {newest.data(), newest.size()}));
  }
  if (keys.size() == 1) return set;
  std::string earlier;
  for (std::size_t i = 1; i < keys.size(); ++i) earlier.append(keys[i].data(), keys[i].size());
  ASSIGN_OR_RETURN(set.earlier, EncryptChunks(newest, kEarlierKeysPurpose, earlier));
  return set;
}

Result<DataKeys> UnwrapDataKeys(const KeySet& set, const KeyFile& file, const DataKeys& known) {
  for (const auto& [id, wrapped] : set.wrapped) {
    const auto key = file.keys.find(id);
    if (key == file.keys.end()) continue;
    ASSIGN_OR_RETURN(const DataKeys newest,
                     DecryptDataKeys(key->second, kWrappingPurpose, wrapped));
    return WithEarlierKeys(newest.front(), set);
  }
  if (set.earlier.empty()) return DataKeys();
  for (const SecretKey& key : known) {
    Result<DataKeys> keys = WithEarlierKeys(key, set);
    if (keys.ok() || keys.error().code() != Code::kCorruption) return keys;
  }
  return DataKeys();
}

}  // namespace beachdb::archive
