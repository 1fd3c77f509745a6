#include "service/auth/user_records.h"

#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "server_base/codec.h"
#include "server_base/option_keys.h"
#include "service/call.h"
#include "service/sharded/shared_state.h"

namespace beachdb::service {
namespace {

std::string KeyOfUser(std::string_view name) { return fmt::format("{}{}", kUserPrefix, name); }

template <typename Record>
Result<Record> DecodeUserRecord(std::string_view value) {
  if (std::optional<Record> record = cluster::Decode<Record>(value)) return *std::move(record);
  return Error(Code::kCorruption,
               "the stored users are damaged, or are of a newer release: restore a backup");
}

// A full disk accepts these small records, because it must not prevent a revocation.
Status WriteUserRecord(Call& call, std::string_view key, const auto& record) {
  const std::string value = cluster::Encode(record);
  return call.Write({.key = key, .value = value, .purpose = Change::Purpose::kRemoval});
}

// An older release would ignore the records, and so forget a password that no flag has. This put
// sets a feature bit, which stays after its key is deleted.
Status ExcludeOlderReleases(Call& call) {
  const std::string key = KeyOfUser("");
  RETURN_IF_ERROR(call.Write(
      {.key = key, .value = "\xe0", .is_metadata = true, .purpose = Change::Purpose::kRemoval}));
  return call.Delete(key);
}

}  // namespace

Result<StoredUsers> ReadStoredUsers(const Db& db, std::uint64_t known) {
  StoredUsers stored;
  Iterator record = db.NewIterator(ScanOptions{.fill_cache = false, .prefix = kUsersKey});
  for (record.SeekToFirst(); record.Valid(); record.Next()) {
    if (record.key() != kUsersKey) {
      ASSIGN_OR_RETURN(stored.users.emplace_back(), DecodeUserRecord<StoredUser>(record.value()));
      continue;
    }
    ASSIGN_OR_RETURN(stored.revision, DecodeUserRecord<UserRevision>(record.value()));
    if (stored.revision.number == known) break;
  }
  RETURN_IF_ERROR(record.status());
  return stored;
}

Result<bool> UpdateStoredUsers(Call& call, const UserUpdate& update) {
  ASSIGN_OR_RETURN(const Found found, call.Find(kUsersKey));
  ASSIGN_OR_RETURN(const UserRevision present,
                   found ? DecodeUserRecord<UserRevision>(found->bytes) : UserRevision());
  if (present.number != update.expected) return false;
  RETURN_IF_ERROR(NoteSharedChange(call));
  if (update.revision.is_by_command) RETURN_IF_ERROR(ExcludeOlderReleases(call));
  for (const std::string& name : update.deleted) RETURN_IF_ERROR(call.Delete(KeyOfUser(name)));
  for (const StoredUser& user : update.written)
    RETURN_IF_ERROR(WriteUserRecord(call, KeyOfUser(user.definition.name), user));
  RETURN_IF_ERROR(WriteUserRecord(call, kUsersKey, update.revision));
  return true;
}

}  // namespace beachdb::service
