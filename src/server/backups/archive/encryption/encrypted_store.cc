#include "archive/encryption/encrypted_store.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "archive/encryption/data_keys.h"
#include "archive/encryption/key_set.h"
#include "archive/encryption/stored_key_sets.h"
#include "archive/log_description.h"
#include "archive/names.h"
#include "archive/text_object.h"
#include "base/mutex.h"
#include "base/strings.h"
#include "base/try.h"
#include "objects/forwarding_store.h"
#include "objects/object_names.h"
#include "text/encodings.h"

namespace beachdb::archive {
namespace {

using MaybeBytes = std::optional<std::string>;

constexpr std::uint64_t kKeyCheckNanos = 60'000'000'000;
// A description stays a text object, whose version says that the log is encrypted.
constexpr std::string_view kEncryptedDescription = "beachdb-archive-log 2\nencrypted ";

std::string FrameDescription(std::string_view chunks) {
  return EndTextObject(fmt::format("{}{}\n", kEncryptedDescription, HexEncode(chunks)));
}

// Returns how many of the bytes of a framed description are hex digits of its chunks.
std::uint64_t DigitsOfDescription(std::uint64_t size) {
  return size - std::min<std::uint64_t>(size, FrameDescription("").size());
}

// Returns an empty string, which fails its authentication, if the frame is damaged.
std::string ChunksOfDescription(std::string_view text) {
  if (!text.starts_with(kEncryptedDescription)) return {};
  const MaybeBytes chunks =
      HexDecode(text.substr(kEncryptedDescription.size(), DigitsOfDescription(text.size())));
  return chunks && FrameDescription(*chunks) == text ? *chunks : std::string();
}

std::string PurposeOfObject(const std::string& name) { return "beachdb object " + name; }

// Objects do not name their data key, so this function tries the keys on the first chunk.
Result<std::string> DecryptWithAnyKey(const DataKeys& keys, std::string_view purpose,
                                      std::string stored, ChunkRange range) {
  const auto fits = [&](const SecretKey& key) {
    return DecryptChunks(key, purpose, stored.substr(0, kCipherChunkBytes), {range.first, 1}).ok();
  };
  const SecretKey& key = *std::find_if(keys.begin(), keys.end() - 1, fits);
  return DecryptChunks(key, purpose, std::move(stored), range);
}

// A writer starts with a description, and a base record says that something can be restored. The
// keys are checked again before both, because the prefix may have been emptied meanwhile.
bool NeedsKeyCheck(std::string_view name) {
  const std::optional<LogId> log = ParseLogText(name.substr(0, name.find('/')));
  return log ? ParseBaseName(*log, name).has_value() : ParseDescriptionName(name).has_value();
}

class PlainStore final : public objects::ForwardingStore {
 public:
  using ForwardingStore::ForwardingStore;

  Result<objects::Creation> Create(const std::string& name, std::string_view bytes) override {
    if (!is_checked_ || NeedsKeyCheck(name)) RETURN_IF_ERROR(CheckPlain());
    return inner().Create(name, bytes);
  }

  Result<MaybeBytes> ReadRange(const std::string& name, std::uint64_t offset,
                               std::size_t bytes_max) override {
    ASSIGN_OR_RETURN(MaybeBytes bytes, inner().ReadRange(name, offset, bytes_max));
    if (!bytes) return bytes;
    if (ParseDescriptionName(name) && bytes->starts_with(kEncryptedDescription)) return NeedsKey();
    if (!is_checked_) RETURN_IF_ERROR(CheckPlain());
    return bytes;
  }

  Status Delete(const std::string& name) override {
    if (!is_checked_) RETURN_IF_ERROR(CheckPlain());
    return inner().Delete(name);
  }

 private:
  Error NeedsKey() const {
    return {Code::kInvalidArgument,
            url() +
                " is encrypted: name its key file, with --key-file for beach, or with the option "
                "archive-key-file for a server"};
  }

  Status CheckPlain() {
    ASSIGN_OR_RETURN(const bool is_encrypted, HasKeySet(inner()));
    is_checked_ = !is_encrypted;
    return is_encrypted ? NeedsKey() : OkStatus();
  }

  std::atomic<bool> is_checked_{false};
};

// The key sets pass through unchanged, so the functions that manage them also work on this store.
class EncryptedStore final : public objects::ForwardingStore {
 public:
  EncryptedStore(std::unique_ptr<ObjectStore> store, KeySource keys, Clock& clock)
      : ForwardingStore(std::move(store)), keys_(std::move(keys)), clock_(clock) {}

  Result<objects::Creation> Create(const std::string& name, std::string_view bytes) override {
    if (IsInKeySetFolder(name)) return inner().Create(name, bytes);
    ASSIGN_OR_RETURN(const SecretKey key, KeyForWriting(name));
    ASSIGN_OR_RETURN(std::string stored, EncryptChunks(key, PurposeOfObject(name), bytes));
    if (ParseDescriptionName(name)) stored = FrameDescription(stored);
    return inner().Create(name, stored);
  }

  Result<MaybeBytes> ReadRange(const std::string& name, std::uint64_t offset,
                               std::size_t bytes_max) override {
    if (IsInKeySetFolder(name)) return inner().ReadRange(name, offset, bytes_max);
    const std::size_t tried = KnownKeys().size();
    Result<MaybeBytes> read = ReadAndDecrypt(name, offset, bytes_max);
    if (read.ok() || read.error().code() != Code::kCorruption || tried == 0) return read;
    // A rotation, or the first writer of an emptied prefix, may have chosen a new data key.
    ASSIGN_OR_RETURN(const DataKeys keys, LoadKeys());
    return keys.size() == tried ? read : ReadAndDecrypt(name, offset, bytes_max);
  }

  Result<std::vector<objects::ObjectInfo>> List(const std::string& folder, const std::string& after,
                                                std::size_t count_max) override {
    ASSIGN_OR_RETURN(std::vector<objects::ObjectInfo> page, inner().List(folder, after, count_max));
    for (objects::ObjectInfo& object : page) {
      if (ParseDescriptionName(object.name)) object.size = DigitsOfDescription(object.size) / 2;
      if (!IsInKeySetFolder(object.name)) object.size = DecryptedSize(object.size);
    }
    return page;
  }

  Status Delete(const std::string& name) override {
    RETURN_IF_ERROR(KeysForReading());
    return inner().Delete(name);
  }

 private:
  Result<MaybeBytes> ReadAndDecrypt(const std::string& name, std::uint64_t offset,
                                    std::size_t bytes_max) {
    ChunkRange range;
    if (!ParseDescriptionName(name) && offset < objects::kObjectBytesMax) {
      range.first = offset / kPlainChunkBytes;
      if (bytes_max < objects::kObjectBytesMax) {
        const std::uint64_t last_byte = offset + std::max<std::size_t>(bytes_max, 1) - 1;
        range.count = last_byte / kPlainChunkBytes + 1 - range.first;
      }
    }
    ASSIGN_OR_RETURN(MaybeBytes stored, ReadChunks(name, range));
    // Only the last chunk proves that the object ends before the range.
    if (stored && stored->empty() && range.first > 0) {
      range = {};
      ASSIGN_OR_RETURN(stored, ReadChunks(name, range));
    }
    if (!stored) return stored;
    ASSIGN_OR_RETURN(const DataKeys keys, KeysForReading());
    if (ParseDescriptionName(name)) {
      if (DecodeLogDescription(*stored).ok()) return PlainLog(name);
      stored = ChunksOfDescription(*stored);
    }
    ASSIGN_OR_RETURN(std::string plain,
                     DecryptWithAnyKey(keys, PurposeOfObject(name), *std::move(stored), range)
                         .WithContext(name + ": "));
    plain.erase(0, offset - range.first * kPlainChunkBytes);
    plain.resize(std::min(plain.size(), bytes_max));
    return MaybeBytes(std::move(plain));
  }

  Result<MaybeBytes> ReadChunks(const std::string& name, ChunkRange range) {
    return inner().ReadRange(
        name, range.first * kCipherChunkBytes,
        range.count == ChunkRange::kAll ? kWholeObject : range.count * kCipherChunkBytes);
  }

  Error PlainLog(const std::string& name) const {
    return {Code::kInvalidArgument,
            fmt::format("a program without the key file has written plain data to {}: stop it, "
                        "and delete the object {} and the folder {}/",
                        url(), name, name.substr(kLogsFolder.size()))};
  }

  DataKeys KnownKeys() EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return reading_keys_;
  }

  Result<DataKeys> LoadKeys() EXCLUDES(mu_) {
    ASSIGN_OR_RETURN(const KeyFile file, keys_());
    ASSIGN_OR_RETURN(const DataKeys keys, ReadDataKeys(inner(), file));
    MutexLock lock(mu_);
    reading_keys_ = UniteDataKeys(keys, reading_keys_);
    return reading_keys_;
  }

  Result<DataKeys> KeysForReading() {
    DataKeys keys = KnownKeys();
    return keys.empty() ? LoadKeys() : Result<DataKeys>(std::move(keys));
  }

  Result<SecretKey> KeyForWriting(const std::string& name) EXCLUDES(mu_) {
    const std::uint64_t now = clock_.MonotonicNanos();
    std::shared_ptr<const EstablishedKeys> known;
    bool needs_check = NeedsKeyCheck(name);
    {
      MutexLock lock(mu_);
      known = established_;
      needs_check = needs_check || now >= next_check_;
      if (needs_check) next_check_ = 0;
    }
    if (!needs_check) {
      ASSIGN_OR_RETURN(const bool is_latest, IsLatestKeySet(inner(), known->stored));
      if (is_latest) return known->keys.front();
    }
    ASSIGN_OR_RETURN(const KeyFile file, keys_());
    ASSIGN_OR_RETURN(const EstablishedKeys found, EstablishDataKeys(inner(), file, known.get()));
    MutexLock lock(mu_);
    reading_keys_ = UniteDataKeys(found.keys, reading_keys_);
    // Another thread may have found a newer data key meanwhile, which must not be forgotten.
    if (established_ == known || IncludesDataKeys(found.keys, established_->keys)) {
      established_ = std::make_shared<const EstablishedKeys>(found);
      next_check_ = now + kKeyCheckNanos;
    }
    return found.keys.front();
  }

  const KeySource keys_;
  Clock& clock_;
  Mutex mu_;
  DataKeys reading_keys_ GUARDED_BY(mu_);                               // only grows
  std::shared_ptr<const EstablishedKeys> established_ GUARDED_BY(mu_);  // is null before an upload
  std::uint64_t next_check_ GUARDED_BY(mu_) = 0;
};

}  // namespace

std::unique_ptr<objects::ObjectStore> WithArchiveKeys(std::unique_ptr<objects::ObjectStore> store,
                                                      KeySource keys, Clock& clock) {
  if (!keys) return std::make_unique<PlainStore>(std::move(store));
  return std::make_unique<EncryptedStore>(std::move(store), std::move(keys), clock);
}

}  // namespace beachdb::archive
