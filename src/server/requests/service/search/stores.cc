#include "service/search/stores.h"

#include <utility>

#include "base/try.h"
#include "service/call.h"
#include "service/keyspace.h"

namespace beachdb::service {
namespace {

Status ScanClientKeys(types::Records& records, int database, std::string_view from,
                      std::string_view to, const types::RecordVisitor& visit) {
  if (!to.empty() && from >= to) return OkStatus();
  bool continues = true;
  const auto visit_stored = [&](types::Record record) -> Result<bool> {
    record.key = ClientKey(record.key);
    ASSIGN_OR_RETURN(continues, visit(record));
    return continues;
  };
  for (const KeyRange& stored : StoredRanges(database, {std::string(from), std::string(to)})) {
    if (continues)
      RETURN_IF_ERROR(records.ScanKeys(stored.from, stored.to, ScanOrder::kForward, visit_stored));
  }
  return OkStatus();
}

}  // namespace

types::Records& CallStore::records() { return call_.records(); }

Result<std::optional<types::Record>> CallStore::Find(std::string_view key) {
  stored_key_.assign(PrefixOf(database_, key)).append(key);
  ASSIGN_OR_RETURN(const Found value, call_.InspectKey(stored_key_));
  if (!value) return std::optional<types::Record>();
  return std::optional(
      types::Record{stored_key_, value->bytes, value->expires_at_ms, value->is_metadata});
}

Status CallStore::ScanKeys(std::string_view from, std::string_view to,
                           const types::RecordVisitor& visit) {
  return ScanClientKeys(call_.records(), database_, from, to, visit);
}

std::uint64_t CallStore::now_ms() const { return static_cast<std::uint64_t>(call_.now_ms()); }

bool CallStore::HasExpired(std::uint64_t expires_at_ms) { return call_.HasExpired(expires_at_ms); }

Result<std::optional<types::Record>> SnapshotStore::Find(std::string_view key) {
  stored_key_ = StoredKey(database_, key);
  std::optional<types::Record> found;
  RETURN_IF_ERROR(
      records_.ScanKeys(stored_key_, stored_key_ + '\0', ScanOrder::kForward,
                        [&](const types::Record& record) -> Result<bool> {
                          value_ = record.value;
                          found = {stored_key_, value_, record.expires_at_ms, record.is_metadata};
                          return false;
                        }));
  return found;
}

Status SnapshotStore::ScanKeys(std::string_view from, std::string_view to,
                               const types::RecordVisitor& visit) {
  return ScanClientKeys(records_, database_, from, to, visit);
}

}  // namespace beachdb::service
