#include "manifest/version_edit.h"

#include <algorithm>

#include "base/coding.h"
#include "base/strings.h"
#include "base/try.h"
#include "beachdb/options.h"
#include "manifest/edit_fields.h"
#include "manifest/value_fields.h"
#include "manifest/version.h"

namespace beachdb {

namespace {

void PutRemoved(std::string& out, const VersionEdit::Removed& removed) {
  std::string contents;
  PutVarint32(contents, static_cast<std::uint32_t>(removed.level));
  PutVarint64(contents, removed.number);
  PutField(out, edit_tag::kRemoved, contents);
}

bool HasMore(const FileMetadata& file) {
  return file.range_tombstones != 0 || file.origin.has_value();
}

void PutAdded(std::string& out, const VersionEdit::Added& added) {
  const FileMetadata& file = added.file;
  std::string contents;
  PutVarint32(contents, static_cast<std::uint32_t>(added.level));
  PutFileFacts(contents, file);
  if (!HasMore(file)) {
    PutField(out, edit_tag::kAdded, contents);
    return;
  }
  PutVarint64(contents, file.range_tombstones);
  PutVarint64(contents, file.base_seqno());
  if (file.origin.has_value()) {
    const FileIdentity& identity = file.origin->identity;
    contents.append(identity.database.begin(), identity.database.end());
    PutVarint64(contents, identity.number);
  }
  PutField(out, edit_tag::kAddedWithMore, contents);
}

bool HasDeadNote(const FileMetadata& file) {
  return file.range_deleted != 0 || file.endings.has_value();
}

// Appends an optional field that describes `file`, the i-th table that the edit adds. The field
// says how many of the table's entries are hidden by range tombstones or have a TTL. These numbers
// only help to choose tables for compaction, and are not needed to read the table correctly.
void PutDeadNote(std::string& out, std::size_t i, const FileMetadata& file) {
  if (!HasDeadNote(file)) return;
  std::string contents;
  PutVarint64(contents, i);
  PutVarint64(contents, file.range_deleted);
  if (file.endings.has_value()) {
    PutVarint64(contents, file.endings->count);
    if (file.endings->count > 0) {
      PutVarint64(contents, file.endings->first);
      PutVarint64(contents, file.endings->middle);
      PutVarint64(contents, file.endings->last);
    }
  }
  PutField(out, edit_tag::kDeadNote, contents);
}

void PutFlushedLogs(std::string& out, const FlushedLogs& flushed) {
  std::string contents;
  PutVarint64(contents, flushed.from);
  for (const LogId& log : flushed.logs) {
    PutVarint64(contents, log.number);
    PutVarint64(contents, log.created_micros);
  }
  PutField(out, edit_tag::kFlushedLogs, contents);
}

Status TakeFlushedLogs(FieldReader& in, std::optional<FlushedLogs>& out) {
  if (out.has_value()) return in.Damage("the list of flushed logs is there twice");
  FlushedLogs& flushed = out.emplace();
  RETURN_IF_ERROR(in.TakeVarint("first covered log", flushed.from));
  while (!in.contents().empty()) {
    LogId log;
    RETURN_IF_ERROR(in.TakeVarint("file number", log.number));
    RETURN_IF_ERROR(in.TakeVarint("creation time", log.created_micros));
    if (!flushed.logs.empty() && log <= flushed.logs.back()) {
      return in.Damage("the flushed logs are not in ascending order");
    }
    flushed.logs.push_back(log);
  }
  return OkStatus();
}

void PutRequiredLogs(std::string& out, const RequiredLogs& required) {
  std::string contents;
  PutVarint64(contents, required.newest);
  PutVarint64(contents, required.durable_seqno);
  for (const UsedLog& log : required.used) {
    PutVarint64(contents, log.number);
    PutVarint64(contents, log.size);
  }
  PutField(out, edit_tag::kRequiredLogs, contents);
}

Status TakeRequiredLogs(FieldReader& in, std::optional<RequiredLogs>& out) {
  if (out.has_value()) return in.Damage("the list of required logs is there twice");
  RequiredLogs& required = out.emplace();
  RETURN_IF_ERROR(in.TakeVarint("newest log", required.newest));
  RETURN_IF_ERROR(in.TakeVarint("durable seqno", required.durable_seqno));
  while (!in.contents().empty()) {
    UsedLog log;
    RETURN_IF_ERROR(in.TakeVarint("file number", log.number));
    RETURN_IF_ERROR(in.TakeVarint("size", log.size));
    if (!required.used.empty() && log.number <= required.used.back().number) {
      return in.Damage("the required logs are not in ascending order");
    }
    if (log.number > required.newest) return in.Damage("a required log is above the newest log");
    required.used.push_back(log);
  }
  return OkStatus();
}

void PutClock(std::string& out, const ClockRecord& clock) {
  std::string contents(1, static_cast<char>(clock.kind));
  PutVarint64(contents, clock.horizon);
  PutField(out, edit_tag::kClock, contents);
}

Status TakeClock(FieldReader& in, std::optional<ClockRecord>& out) {
  if (out.has_value()) return in.Damage("the clock is there twice");
  unsigned char kind = 0;
  RETURN_IF_ERROR(in.TakeByte("kind of clock", kind));
  if (kind > static_cast<unsigned char>(ClockKind::kOwn)) {
    return in.Damage("kind of clock " + std::to_string(kind) + ", but kinds go from 0 to 2");
  }
  ClockRecord& clock = out.emplace();
  clock.kind = static_cast<ClockKind>(kind);
  RETURN_IF_ERROR(in.TakeVarint("horizon", clock.horizon));
  return in.Finish();
}

Status TakeLevel(FieldReader& in, int& level) {
  std::uint64_t number = 0;
  RETURN_IF_ERROR(in.TakeVarint("level", number));
  if (number >= kLevels) {
    return in.Damage("level " + std::to_string(number) + ", but levels go from 0 to " +
                     std::to_string(kLevels - 1));
  }
  level = static_cast<int>(number);
  return OkStatus();
}

Status TakeKey(FieldReader& in, std::string_view what, std::string& key) {
  RETURN_IF_ERROR(in.TakeLengthPrefixed(what, key));
  if (key.size() >= kMinKeySize && key.size() <= kMaxKeySize) return OkStatus();
  return in.Damage(std::string(what) + " has " + std::to_string(key.size()) +
                   " bytes, keys have 1 to " + std::to_string(kMaxKeySize));
}

Status TakeRemoved(FieldReader& in, std::vector<VersionEdit::Removed>& out) {
  VersionEdit::Removed removed;
  RETURN_IF_ERROR(TakeLevel(in, removed.level));
  RETURN_IF_ERROR(in.TakeVarint("file number", removed.number));
  RETURN_IF_ERROR(in.Finish());
  if (removed.number == 0) return in.Damage("file number 0");
  out.push_back(removed);
  return OkStatus();
}

// Reads the extra values that a kAddedWithMore field has after the ordinary table metadata. The
// first is the number of range tombstones. For an ingested table, the field also holds the table's
// base seqno, and the database ID and file number with which the table was built.
Status TakeMore(FieldReader& in, FileMetadata& file) {
  Seqno base_seqno = 0;
  RETURN_IF_ERROR(in.TakeVarint("range tombstones", file.range_tombstones));
  RETURN_IF_ERROR(in.TakeVarint("base seqno", base_seqno));
  if (base_seqno > file.smallest_seqno) {
    return in.Damage("base seqno " + std::to_string(base_seqno) + " above the smallest seqno " +
                     std::to_string(file.smallest_seqno));
  }
  if (base_seqno == 0) return OkStatus();
  FileOrigin& origin = file.origin.emplace();
  origin.base_seqno = base_seqno;
  for (unsigned char& byte : origin.identity.database) {
    RETURN_IF_ERROR(in.TakeByte("original database", byte));
  }
  return in.TakeVarint("original file number", origin.identity.number);
}

Status TakeAdded(FieldReader& in, std::vector<VersionEdit::Added>& out) {
  VersionEdit::Added added;
  FileMetadata& file = added.file;
  RETURN_IF_ERROR(TakeLevel(in, added.level));
  RETURN_IF_ERROR(TakeFileFacts(in, file));
  if (in.tag() == edit_tag::kAddedWithMore) RETURN_IF_ERROR(TakeMore(in, file));
  RETURN_IF_ERROR(in.Finish());
  RETURN_IF_ERROR(CheckMetadata(in, file));
  out.push_back(std::move(added));
  return OkStatus();
}

Status TakeEndings(FieldReader& in, const FileMetadata& file, Endings& endings) {
  RETURN_IF_ERROR(in.TakeVarint("expiring entries", endings.count));
  if (endings.count == 0) return OkStatus();
  RETURN_IF_ERROR(in.TakeVarint("first expiry time", endings.first));
  RETURN_IF_ERROR(in.TakeVarint("median expiry time", endings.middle));
  RETURN_IF_ERROR(in.TakeVarint("last expiry time", endings.last));
  if (endings.count > file.entries - file.tombstones || endings.first > endings.middle ||
      endings.middle > endings.last) {
    return in.Damage("impossible expiry times of entries: " + std::to_string(endings.count) +
                     " from " + std::to_string(endings.first) + " to " +
                     std::to_string(endings.last));
  }
  return OkStatus();
}

Status TakeDeadNote(FieldReader& in, std::vector<VersionEdit::Added>& added) {
  std::uint64_t i = 0;
  RETURN_IF_ERROR(in.TakeVarint("added table", i));
  if (i >= added.size() || HasDeadNote(added[i].file)) {
    return in.Damage("a note on added table " + std::to_string(i) + " of " +
                     std::to_string(added.size()) +
                     ": there is no such table, or it already has a note");
  }
  FileMetadata& file = added[i].file;
  RETURN_IF_ERROR(in.TakeVarint("range-deleted entries", file.range_deleted));
  if (file.range_deleted > file.entries) {
    return in.Damage(std::to_string(file.range_deleted) + " range-deleted entries among " +
                     std::to_string(file.entries));
  }
  if (!in.contents().empty()) {
    RETURN_IF_ERROR(TakeEndings(in, file, file.endings.emplace()));
  } else if (file.range_deleted == 0) {
    return in.Damage("the note on dead entries is empty");
  }
  return in.Finish();
}

Status TakeOnce(FieldReader& in, std::string_view what, std::optional<std::uint64_t>& out) {
  std::uint64_t value = 0;
  RETURN_IF_ERROR(in.OnlyVarint(what, out.has_value(), value));
  out = value;
  return OkStatus();
}

}  // namespace

void PutFileFacts(std::string& out, const FileMetadata& file) {
  PutVarint64(out, file.number);
  PutVarint64(out, file.size);
  PutFixed32(out, file.checksum);
  PutVarint64(out, file.entries);
  PutVarint64(out, file.tombstones);
  PutVarint64(out, file.distinct_keys);
  PutVarint64(out, file.smallest_seqno);
  PutVarint64(out, file.largest_seqno);
  PutLengthPrefixed(out, file.smallest);
  PutLengthPrefixed(out, file.largest);
}

Status TakeFileFacts(FieldReader& in, FileMetadata& file) {
  RETURN_IF_ERROR(in.TakeVarint("file number", file.number));
  RETURN_IF_ERROR(in.TakeVarint("size", file.size));
  RETURN_IF_ERROR(in.TakeFixed32("checksum", file.checksum));
  RETURN_IF_ERROR(in.TakeVarint("entries", file.entries));
  RETURN_IF_ERROR(in.TakeVarint("tombstones", file.tombstones));
  RETURN_IF_ERROR(in.TakeVarint("distinct keys", file.distinct_keys));
  RETURN_IF_ERROR(in.TakeVarint("smallest seqno", file.smallest_seqno));
  RETURN_IF_ERROR(in.TakeVarint("largest seqno", file.largest_seqno));
  RETURN_IF_ERROR(TakeKey(in, "smallest key", file.smallest));
  return TakeKey(in, "largest key", file.largest);
}

Status CheckMetadata(const FieldReader& in, const FileMetadata& file) {
  if (file.number == 0) return in.Damage("file number 0");
  if (file.tombstones > file.entries) {
    return in.Damage(std::to_string(file.tombstones) + " tombstones among " +
                     std::to_string(file.entries) + " entries");
  }
  if (file.distinct_keys > file.entries) {
    return in.Damage(std::to_string(file.distinct_keys) + " distinct keys among " +
                     std::to_string(file.entries) + " entries");
  }
  if (file.smallest_seqno > file.largest_seqno || file.largest_seqno > kMaxSeqno) {
    return in.Damage("impossible seqno range " + std::to_string(file.smallest_seqno) + " to " +
                     std::to_string(file.largest_seqno));
  }
  if (file.smallest > file.largest) {
    return in.Damage("smallest key \"" + EscapeBytes(file.smallest) +
                     "\" is above the largest, \"" + EscapeBytes(file.largest) + "\"");
  }
  return OkStatus();
}

std::vector<const FileMetadata*> AddedFiles(const VersionEdit& edit) {
  std::vector<const FileMetadata*> files;
  files.reserve(edit.added.size() + edit.added_values.size());
  for (const auto& added : edit.added) files.push_back(&added.file);
  for (const ValueTable& table : edit.added_values) files.push_back(table.file.get());
  return files;
}

void SortAdded(VersionEdit& edit) {
  std::stable_partition(edit.added.begin(), edit.added.end(),
                        [](const VersionEdit::Added& added) { return !HasMore(added.file); });
}

std::string EncodeVersionEdit(const VersionEdit& edit) {
  std::string out;
  if (edit.log_number) PutVarintField(out, edit_tag::kLogNumber, *edit.log_number);
  if (edit.next_file_number) PutVarintField(out, edit_tag::kNextFileNumber, *edit.next_file_number);
  if (edit.last_seqno) PutVarintField(out, edit_tag::kLastSeqno, *edit.last_seqno);
  if (edit.durable_index) PutVarintField(out, edit_tag::kDurableIndex, *edit.durable_index);
  for (const auto& removed : edit.removed) PutRemoved(out, removed);
  for (const auto& added : edit.added) PutAdded(out, added);
  PutReferenceFields(out, edit);
  for (std::size_t i = 0; i < edit.added.size(); ++i) PutDeadNote(out, i, edit.added[i].file);
  PutValueTableFields(out, edit);
  if (edit.flushed_logs) PutFlushedLogs(out, *edit.flushed_logs);
  if (edit.required_logs) PutRequiredLogs(out, *edit.required_logs);
  if (edit.edit_count) PutVarintField(out, edit_tag::kEditCount, *edit.edit_count);
  if (edit.clock) PutClock(out, *edit.clock);
  return out;
}

Status TakeEditField(FieldReader& in, VersionEdit& edit) {
  switch (in.tag()) {
    case edit_tag::kLogNumber:
      return TakeOnce(in, "log number", edit.log_number);
    case edit_tag::kNextFileNumber:
      RETURN_IF_ERROR(TakeOnce(in, "next file number", edit.next_file_number));
      if (*edit.next_file_number > kMaxFileNumber) return in.Damage("next file number beyond 2^62");
      return OkStatus();
    case edit_tag::kLastSeqno:
      RETURN_IF_ERROR(TakeOnce(in, "last seqno", edit.last_seqno));
      if (*edit.last_seqno > kMaxSeqno) return in.Damage("last seqno beyond 56 bits");
      return OkStatus();
    case edit_tag::kDurableIndex:
      return TakeOnce(in, "durable index", edit.durable_index);
    case edit_tag::kRemoved:
      return TakeRemoved(in, edit.removed);
    case edit_tag::kAdded:
    case edit_tag::kAddedWithMore:
      return TakeAdded(in, edit.added);
    case edit_tag::kDeadNote:
      return TakeDeadNote(in, edit.added);
    case edit_tag::kFlushedLogs:
      return TakeFlushedLogs(in, edit.flushed_logs);
    case edit_tag::kRequiredLogs:
      return TakeRequiredLogs(in, edit.required_logs);
    case edit_tag::kEditCount:
      return TakeOnce(in, "edit count", edit.edit_count);
    case edit_tag::kClock:
      return TakeClock(in, edit.clock);
    default:
      return TakeValueField(in, edit);
  }
}

Result<VersionEdit> DecodeVersionEdit(std::string_view bytes) {
  VersionEdit edit;
  FieldReader in(bytes);
  while (!in.AtEnd()) {
    RETURN_IF_ERROR(in.Next());
    RETURN_IF_ERROR(TakeEditField(in, edit));
  }
  return edit;
}

}  // namespace beachdb
