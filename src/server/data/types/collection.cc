#include "types/collection.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"

namespace beachdb::types {

Result<Collection> Collection::Open(Records& records, const Record& stored) {
  Result<Collection> collection = Collection(records, stored.key, Type::kHash);
  collection->expires_at_ms = stored.expires_at_ms;
  collection->is_stored_ = true;
  std::string_view bytes = stored.value;
  if (const Status decoded = DecodeMetadataHeaderInto(bytes, collection->metadata); !decoded.ok()) {
    collection = decoded.error();
  } else if (!bytes.empty()) {
    collection->metadata.payload.append(bytes);
  }
  return collection;
}

Status Collection::AddBody() {
  std::string last;
  ASSIGN_OR_RETURN(const bool has_last, records_->Get(kLastIdKey, last));
  if (has_last && last.size() != sizeof metadata.id)
    return Error(Code::kCorruption, "the counter of collection IDs is malformed");
  metadata.id = (has_last ? ReadBigEndian(last) : 0) + 1;
  metadata.seed = records_->random().Next();
  metadata.records_written = 0;
  RETURN_IF_ERROR(records_->Put({kLastIdKey, BigEndian(metadata.id)}));
  return records_->Put({OwnerKey(metadata.id), name_});
}

std::string Collection::KeyOf(Part part) const {
  std::string key = BodyKey(metadata.id);
  key += static_cast<char>(part);
  return key;
}

std::string Collection::EndOf(Part part) const {
  std::string key = KeyOf(part);
  ++key.back();
  return key;
}

Status Collection::Put(std::string_view key, std::string_view value) {
  // A large record counts as several, because deleting records one by one reads their values.
  constexpr std::size_t kRecordBytes = 4096;
  metadata.records_written =
      std::min(metadata.records_written + 1 + value.size() / kRecordBytes, kFewRecords);
  return records_->Put({key, value});
}

Status Collection::Save() {
  if (metadata.count == 0 && metadata.type != Type::kStream) return Remove();
  is_stored_ = true;
  char header[kMetadataHeaderSizeMax];
  SmallBytes<kMetadataHeaderSizeMax + InlineLimits().bytes> encoded;
  encoded.Append({header, StoreMetadataHeader(header, metadata)}).Append(metadata.payload);
  return records_->Put({name_, encoded, expires_at_ms, /*is_metadata=*/true});
}

Status DeleteWholeBody(Records& records, std::uint64_t id) {
  RETURN_IF_ERROR(records.Delete(OwnerKey(id)));
  return records.DeleteRange(BodyKey(id), BodyKey(id + 1));
}

Status Collection::DeleteBody() {
  if (metadata.records_written >= kFewRecords) return DeleteWholeBody(*records_, metadata.id);
  RETURN_IF_ERROR(records_->Delete(OwnerKey(metadata.id)));
  return records_->ScanKeys(BodyKey(metadata.id), BodyKey(metadata.id + 1), ScanOrder::kForward,
                            [this](const Record& record) -> Result<bool> {
                              RETURN_IF_ERROR(records_->Delete(record.key));
                              return true;
                            });
}

Status Collection::Remove() {
  if (has_body()) RETURN_IF_ERROR(DeleteBody());
  metadata = {metadata.type};
  expires_at_ms = 0;
  return std::exchange(is_stored_, false) ? records_->Delete(name_) : OkStatus();
}

Status Collection::MoveTo(std::string_view name) {
  RETURN_IF_ERROR(records_->Delete(std::exchange(name_, name)));
  if (has_body()) RETURN_IF_ERROR(records_->Put({OwnerKey(metadata.id), name_}));
  return Save();
}

Status Collection::CopyTo(std::string_view name) const {
  Collection copy(*records_, name, metadata.type);
  copy.metadata = metadata;
  copy.expires_at_ms = expires_at_ms;
  if (!has_body()) return copy.Save();
  RETURN_IF_ERROR(copy.AddBody());
  copy.metadata.seed = metadata.seed;
  const std::string prefix = BodyKey(copy.metadata.id);
  std::string key;
  RETURN_IF_ERROR(records_->Scan(BodyKey(metadata.id), BodyKey(metadata.id + 1),
                                 ScanOrder::kForward, [&](const Record& record) -> Result<bool> {
                                   key.assign(prefix).append(record.key.substr(prefix.size()));
                                   RETURN_IF_ERROR(copy.Put(key, record.value));
                                   return true;
                                 }));
  if (metadata.extensions != 0) RETURN_IF_ERROR(copy.ScheduleCleanup(0));
  return copy.Save();
}

Status Collection::ScheduleCleanup(std::uint64_t due_ms) const {
  return records_->Put({CleanupKey(due_ms, metadata.id), {}});
}

Status Collection::CancelCleanup(std::uint64_t due_ms) const {
  return records_->Delete(CleanupKey(due_ms, metadata.id));
}

Error Collection::Damaged(std::string_view what) const {
  return {Code::kCorruption, fmt::format("the {} '{}' is damaged: {}", NameOf(metadata.type),
                                         EscapeBytes(name_), what)};
}

}  // namespace beachdb::types
