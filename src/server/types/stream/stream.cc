#include "types/stream/stream.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/coding.h"
#include "base/try.h"

namespace beachdb::types {

Result<Stream> Stream::Open(Collection collection) {
  Stream stream(std::move(collection));
  const Collection& opened = stream.collection_;
  if (!opened.is_stored()) return stream;
  StreamCounters& counters = stream.counters_;
  std::string_view in = opened.metadata.payload;
  if (!opened.has_body() || !GetStreamId(in, counters.last_id) ||
      !GetStreamId(in, counters.max_deleted_id) || !GetVarint64(in, counters.entries_added) ||
      !GetStreamId(in, stream.first_id_) || !GetStreamId(in, stream.trim_hint_) ||
      !GetVarint64(in, stream.group_count_) || !GetVarint64(in, stream.last_group_number_) ||
      !in.empty())
    return opened.Damaged("its metadata is malformed");
  if (counters.entries_added < stream.size() || stream.first_id_ > counters.last_id)
    return opened.Damaged("the counters in its metadata contradict each other");
  return stream;
}

Status Stream::Save() {
  RETURN_IF_ERROR(EnsureBody());
  std::string& out = collection_.metadata.payload;
  out.clear();
  PutStreamId(out, counters_.last_id);
  PutStreamId(out, counters_.max_deleted_id);
  PutVarint64(out, counters_.entries_added);
  PutStreamId(out, first_id_);
  PutStreamId(out, trim_hint_);
  PutVarint64(out, group_count_);
  PutVarint64(out, last_group_number_);
  return collection_.Save();
}

Status Stream::ScanEntries(StreamRange range, ScanOrder order, const IdVisitor& visit) const {
  const StreamRange bounds{first_id_, size() == 1 ? first_id_ : last_id()};
  return ScanIds(collection_, {collection_.KeyOf(Part::kStreamEntries), size(), bounds}, range,
                 order, visit);
}

Status Stream::Visit(StreamRange range, ScanOrder order, const StreamEntryVisitor& visit) const {
  std::vector<std::string_view> fields;
  return ScanEntries(range, order, [&](StreamId id, std::string_view in) -> Result<bool> {
    std::uint64_t pairs = 0;
    if (!GetVarint64(in, pairs) || pairs == 0 || pairs > in.size() / 2)
      return collection_.Damaged("an entry has an impossible number of fields");
    if (2 * pairs > fields.capacity()) {
      const std::size_t more = 2 * pairs - fields.capacity();
      RETURN_IF_ERROR(collection_.records().Hold(more * sizeof(std::string_view)));
    }
    fields.resize(2 * pairs);
    for (std::string_view& field : fields) {
      if (!GetLengthPrefixed(in, field)) return collection_.Damaged("an entry is truncated");
    }
    if (!in.empty()) return collection_.Damaged("an entry has bytes after its last field");
    return visit({id, fields});
  });
}

Result<bool> Stream::Contains(StreamId id) const {
  bool found = false;
  RETURN_IF_ERROR(
      ScanEntries({id, id}, ScanOrder::kForward, [&](StreamId, std::string_view) -> Result<bool> {
        found = true;
        return false;
      }));
  return found;
}

Result<StreamId> Stream::IdAt(std::uint64_t rank) const {
  const bool from_oldest = rank < size() / 2;
  std::uint64_t to_skip = from_oldest ? rank : size() - 1 - rank;
  std::optional<StreamId> found;
  RETURN_IF_ERROR(ScanEntries({}, from_oldest ? ScanOrder::kForward : ScanOrder::kReverse,
                              [&](StreamId id, std::string_view) -> Result<bool> {
                                if (to_skip-- == 0) found = id;
                                return !found;
                              }));
  if (!found) return collection_.Damaged("it has fewer entries than its metadata counts");
  return *found;
}

Result<StreamId> Stream::NewestId() const {
  if (size() == 0) return kMinStreamId;
  ASSIGN_OR_RETURN(const bool has_last, Contains(last_id()));
  if (has_last) return last_id();
  return IdAt(size() - 1);
}

Status Stream::Append(const StreamEntry& entry) {
  if (entry.id <= last_id())
    return Error(Code::kInvalidArgument, "the IDs of a stream's entries must increase");
  if (entry.fields.empty() || entry.fields.size() % 2 != 0)
    return Error(Code::kInvalidArgument, "a stream entry needs pairs of a field and a value");
  RETURN_IF_ERROR(EnsureBody());
  constexpr std::size_t kLengthBytesMax = 5;
  std::size_t bytes = kLengthBytesMax;
  for (const std::string_view field : entry.fields) bytes += kLengthBytesMax + field.size();
  RETURN_IF_ERROR(collection_.records().Hold(bytes));
  std::string value;
  value.reserve(bytes);
  PutVarint64(value, entry.fields.size() / 2);
  for (const std::string_view field : entry.fields) PutLengthPrefixed(value, field);
  RETURN_IF_ERROR(
      collection_.Put(WithStreamId(collection_.KeyOf(Part::kStreamEntries), entry.id), value));
  if (collection_.metadata.count++ == 0) first_id_ = entry.id;
  counters_.last_id = entry.id;
  ++counters_.entries_added;
  return OkStatus();
}

Result<bool> Stream::Erase(StreamId id) {
  ASSIGN_OR_RETURN(const bool exists, Contains(id));
  if (!exists) return false;
  counters_.max_deleted_id = std::max(counters_.max_deleted_id, id);
  if (id == first_id_) {
    RETURN_IF_ERROR(RemoveOldest(1));
    return true;
  }
  RETURN_IF_ERROR(
      collection_.records().Delete(WithStreamId(collection_.KeyOf(Part::kStreamEntries), id)));
  --collection_.metadata.count;
  return true;
}

Status Stream::SetCounters(const StreamCounters& counters) {
  if (counters.entries_added < size())
    return Error(Code::kInvalidArgument, "a stream cannot have more entries than were added");
  if (counters.last_id < last_id()) {
    ASSIGN_OR_RETURN(const StreamId newest, NewestId());
    if (counters.last_id < newest)
      return Error(Code::kInvalidArgument, "a stream cannot have an entry above its last ID");
    trim_hint_ = kMinStreamId;
  }
  counters_ = counters;
  return OkStatus();
}

}  // namespace beachdb::types
