#include "manifest/manifest.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/failpoint.h"
#include "base/try.h"
#include "format/current.h"
#include "format/file_names.h"
#include "format/text_line.h"
#include "manifest/edit_fields.h"
#include "manifest/manifest_reader.h"
#include "manifest/manifest_snapshot.h"
#include "record/record_writer.h"

namespace beachdb {

namespace {

// At startup, the file number counter is advanced past the numbers of existing files. However, a
// file is ignored if its number exceeds the counter by kNumberLeapMax or more. The database assigns
// numbers one at a time, so it cannot have created that file. The number is more likely a date or a
// timestamp in the name of another program's file.
constexpr std::uint64_t kNumberLeapMax = std::uint64_t{1} << 32;

// Returns a comma-separated list of the MANIFEST files among `names`, for error messages.
std::string ManifestsAmong(const std::vector<std::string>& names) {
  std::string out;
  for (const std::string& name : names) {
    const auto parsed = ParseFileName(name);
    if (!parsed || parsed->type != FileType::kManifest) continue;
    out += (out.empty() ? "" : ", ") + name;
  }
  return out.empty() ? "none" : out;
}

// Returns the number of the MANIFEST that CURRENT names. `names` lists the files in the directory.
Result<std::uint64_t> FindLive(FileSystem& fs, const std::string& directory,
                               const std::vector<std::string>& names) {
  const std::string path = JoinPath(directory, kCurrentName);
  const auto there = [&](std::string_view name) {
    return std::find(names.begin(), names.end(), name) != names.end();
  };
  if (!there(kCurrentName)) {
    return Error(Code::kCorruption,
                 path + " is missing, so the live MANIFEST is unknown (there are: " +
                     ManifestsAmong(names) + "): restore it from a backup");
  }
  ASSIGN_OR_RETURN(const std::string line, fs.ReadFile(path, kTextLineSizeMax));
  const auto number = DecodeCurrent(line);
  if (!number.ok()) return number.error().WithContext(directory + ": ");
  if (!there(ManifestName(*number))) {
    return Error(Code::kCorruption, path + " names " + ManifestName(*number) +
                                        ", which is missing (there are: " + ManifestsAmong(names) +
                                        "): restore both from one backup, or copy what can be "
                                        "read into a new database (beach salvage)");
  }
  return number;
}

}  // namespace

Manifest::Manifest(FileSystem& fs, Clock& clock, std::string directory, const DatabaseId& database)
    : fs_(fs), clock_(clock), directory_(std::move(directory)), database_(database) {}

Manifest::~Manifest() = default;

Result<std::unique_ptr<Manifest>> Manifest::Create(FileSystem& fs, Clock& clock,
                                                   const std::string& directory,
                                                   const DatabaseId& database) {
  std::unique_ptr<Manifest> manifest(new Manifest(fs, clock, directory, database));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(directory));
  for (const std::string& name : names) {
    const auto parsed = ParseFileName(name);
    if (!parsed) continue;
    if (parsed->type == FileType::kCurrent) {
      return Error(Code::kCorruption,
                   JoinPath(directory, name) + " is there, so this directory holds a database");
    }
  }
  manifest->SkipNumbersOf(names);
  manifest->state_.edit_count = 1;
  RETURN_IF_ERROR(manifest->Rotate());
  return manifest;
}

Status Manifest::CreateWith(FileSystem& fs, Clock& clock, const std::string& directory,
                            const DatabaseId& database, const ManifestState& state,
                            std::uint64_t next_file_number) {
  Manifest manifest(fs, clock, directory, database);
  manifest.state_ = state;
  manifest.SkipFileNumber(next_file_number);
  return manifest.Rotate();
}

Result<std::unique_ptr<Manifest>> Manifest::Recover(FileSystem& fs, Clock& clock,
                                                    const std::string& directory,
                                                    const DatabaseId& database,
                                                    const Logger& logger) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(directory));
  ASSIGN_OR_RETURN(const std::uint64_t number, FindLive(fs, directory, names));
  const std::string path = JoinPath(directory, ManifestName(number));
  ASSIGN_OR_RETURN(LoadedManifest loaded, LoadManifest(fs, directory, number, database));
  if (!loaded.torn.empty()) {
    logger.Warning(loaded.torn +
                   "; no record follows, so this is the torn end of an edit that was "
                   "never acknowledged: ignored");
  }

  std::unique_ptr<Manifest> manifest(new Manifest(fs, clock, directory, database));
  manifest->number_ = number;
  manifest->state_ = std::move(loaded.state);
  manifest->SkipFileNumber(loaded.next_file_number - 1);
  manifest->SkipNumbersOf(names);
  manifest->end_ = loaded.end;
  manifest->torn_ = std::move(loaded.torn);
  manifest->last_edit_ = std::move(loaded.last_edit);
  manifest->last_edit_offset_ = loaded.last_edit_offset;
  manifest->durable_index_before_ = loaded.durable_index_before;
  logger.Info(path + ": " + std::to_string(loaded.records) + " records read");
  return manifest;
}

Status Manifest::GoOn(const Logger& logger) {
  if (file_ != nullptr) return OkStatus();
  const Status ready = MakeAppendable();
  if (ready.ok() && rotate_at_ == 0) {
    logger.Warning(JoinPath(directory_, ManifestName(number_)) +
                   ": not enough free space for a new MANIFEST; appending to this one instead");
  }
  return ready;
}

Status Manifest::MakeAppendable() {
  const Status rotated = Rotate();
  if (rotated.ok() || !broken_.ok()) return rotated;
  // Switching to a new MANIFEST failed, but the old MANIFEST is intact. If the old one is already
  // open, keep appending to it.
  if (file_ != nullptr) return OkStatus();
  // Reusing the old MANIFEST is only a fallback for a full disk. Return the error if it has another
  // cause, or if there is no old MANIFEST.
  if (number_ == 0 || rotated.error().code() != Code::kNoSpace) return rotated;
  const Status confirmed = Confirm();
  if (confirmed.ok()) return confirmed;
  return Error(Code::kNoSpace,
               rotated.error().message() + "; and " + ManifestName(number_) +
                   " cannot be made durable as it is: " + confirmed.error().message());
}

// Makes the recovered MANIFEST durable, by rewriting its last edit in place and then syncing the
// file. A sync alone is not enough, because the previous process may have tried to sync that edit
// and failed. After a failed sync, the kernel marks the pages clean. They stay readable, but a new
// sync writes nothing and reports success. Rewriting the edit makes the pages dirty again. Earlier
// edits need no rewrite, because each was durable before the next one began.
Status Manifest::Confirm() {
  ASSIGN_OR_RETURN(std::unique_ptr<File> file,
                   fs_.Open(JoinPath(directory_, ManifestName(number_)), OpenMode::kReadWrite));
  std::string bytes;
  if (!last_edit_.empty()) {
    RecordWriter({database_, number_})
        .AppendTo(bytes, last_edit_offset_, RecordType::kManifestEdit, last_edit_);
  }
  // FAILPOINT: manifest_rewrite
  const Status written = Step("manifest_rewrite", [&]() -> Status {
    RETURN_IF_ERROR(file->WriteAt(last_edit_offset_, bytes));
    // Truncate any partially written edit, so that new edits directly follow the last valid one.
    return torn_.empty() ? OkStatus() : file->Truncate(end_);
  });
  RETURN_IF_ERROR(written);
  // FAILPOINT: manifest_recover_sync
  RETURN_IF_ERROR(SyncStep("manifest_recover_sync", [&] { return file->Sync(); }));
  // FAILPOINT: current_recover_directory_sync
  RETURN_IF_ERROR(
      SyncStep("current_recover_directory_sync", [&] { return fs_.SyncDirectory(directory_); }));
  file_ = std::move(file);
  return OkStatus();
}

void Manifest::SkipFileNumber(std::uint64_t used) {
  // NewFileNumber never returns a number as high as kMaxFileNumber, so a file with such a number
  // cannot cause a conflict.
  if (used >= kMaxFileNumber) return;
  std::uint64_t next = next_file_number_.load();
  while (next <= used && !next_file_number_.compare_exchange_weak(next, used + 1)) {
  }
}

void Manifest::SkipNumbersOf(const std::vector<std::string>& names) {
  const std::uint64_t next = next_file_number_.load();
  for (const std::string& name : names) {
    const auto parsed = ParseFileName(name);
    if (parsed && parsed->number < next + kNumberLeapMax) SkipFileNumber(parsed->number);
  }
}

std::uint64_t Manifest::NewFileNumber() {
  for (;;) {
    const std::uint64_t number = next_file_number_.fetch_add(1);
    const auto is_free = [&](const std::string& name) {
      const auto kind = fs_.KindOf(JoinPath(directory_, name));
      return !kind.ok() || *kind == NameKind::kNothing;
    };
    // Return this number only if no table, WAL or MANIFEST file with that number exists. Another
    // program may have created such a file while the database was open.
    if (is_free(TableName(number)) && is_free(LogName(number)) && is_free(ManifestName(number))) {
      return number;
    }
  }
}

Status Manifest::Apply(VersionEdit edit) {
  if (!broken_.ok()) return broken_;
  if (!edit.added_values.empty()) {
    // If the new MANIFEST cannot be written now, the next edit with a value table tries again.
    // Older builds refuse the database meanwhile too, because they do not know the edit's fields.
    const Status announced = AddFeature(kFeatureValueTables);
    if (!broken_.ok()) return announced;
  }
  if (file_ == nullptr || end_ > rotate_at_) RETURN_IF_ERROR(MakeAppendable());

  // Make sure that recovery will accept this edit before writing it. To do so, encode the edit,
  // decode the bytes again, and apply the result with the same code that recovery uses.
  edit.next_file_number = next_file_number_.load();
  SortAdded(edit);
  const std::string payload = EncodeVersionEdit(edit);
  if (payload.size() > kMaxRecordPayload) {
    return Error(Code::kInvalidArgument, "edit of " + std::to_string(payload.size()) +
                                             " bytes; a record holds at most " +
                                             std::to_string(kMaxRecordPayload));
  }
  const auto decoded = DecodeVersionEdit(payload);
  if (!decoded.ok()) return Error(Code::kInvalidArgument, "edit: " + decoded.error().message());
  INVARIANT(*decoded == edit);
  StateBuilder builder(state_, 0);
  RETURN_IF_ERROR(builder.Apply(edit).WithContext("edit: "));
  RETURN_IF_ERROR(CheckValueCounts(builder.version()).WithContext("edit: "));
  INVARIANT(CheckVersion(builder.version()).ok());

  RETURN_IF_ERROR(Append(payload));
  state_ = std::move(builder).Finish();
  ++state_.edit_count;
  return OkStatus();
}

Status Manifest::AddFeature(std::uint32_t feature) {
  RETURN_IF_ERROR(broken_);
  const std::uint32_t added = feature & ~state_.features;
  if (added == 0) return OkStatus();
  state_.features |= added;
  const Status rotated = Rotate();
  if (!rotated.ok()) state_.features &= ~added;
  return broken_.ok() ? rotated : broken_;
}

Status Manifest::Shrink() {
  RETURN_IF_ERROR(broken_);
  if (file_ == nullptr || end_ == snapshot_end_) return OkStatus();
  return MakeAppendable();
}

// Appends and syncs one edit. Each edit is durable before the next begins, so only the last record
// of a MANIFEST can be torn.
Status Manifest::Append(std::string_view payload) {
  std::string bytes;
  RecordWriter({database_, number_}).AppendTo(bytes, end_, RecordType::kManifestEdit, payload);
  // FAILPOINT: manifest_append
  Status status = Step("manifest_append", [&] { return file_->WriteAt(end_, bytes); });
  if (!status.ok() && status.error().code() == Code::kNoSpace) {
    // Truncate the partial write, so that the caller can be sure that the edit is not on disk.
    // FAILPOINT: manifest_append_undo
    Status undone = Step("manifest_append_undo", [&] { return file_->Truncate(end_); });
    // FAILPOINT: manifest_append_undo_sync
    if (undone.ok()) {
      undone = SyncStep("manifest_append_undo_sync", [&] { return file_->Sync(); });
    }
    if (!undone.ok()) return Break(undone.error());
    rotate_at_ = 0;
    return status;
  }
  // FAILPOINT: manifest_append_sync
  if (status.ok()) status = SyncStep("manifest_append_sync", [&] { return file_->Sync(); });
  if (!status.ok()) return Break(status.error());
  end_ += bytes.size();
  return OkStatus();
}

// A forgotten file cannot reappear after a power cut, because Rotate syncs the directory before the
// shorter list takes effect.
void Manifest::ForgetRemovedLogs() {
  if (state_.flushed_logs == nullptr || state_.flushed_logs->logs.empty()) return;
  const auto names = fs_.List(directory_);
  if (!names.ok()) return;  // The next rotation tries again.
  auto kept = std::make_shared<FlushedLogs>(*state_.flushed_logs);
  std::erase_if(kept->logs, [&](const LogId& log) {
    return !std::ranges::binary_search(*names, LogName(log.number));
  });
  state_.flushed_logs = std::move(kept);
}

// Writes a new MANIFEST that begins with a snapshot of the state, and then points CURRENT at it.
// Each step is durable before the next begins, so after a crash CURRENT names a complete MANIFEST,
// either the old or the new one. The other MANIFEST is left behind unused.
Status Manifest::Rotate() {
  ForgetRemovedLogs();
  const std::uint64_t number = NewFileNumber();
  const std::string path = JoinPath(directory_, ManifestName(number));
  const std::string bytes = Encode(clock_, {database_, number}, state_, next_file_number_.load());

  // FAILPOINT: manifest_create
  auto created = Step("manifest_create", [&] { return fs_.Open(path, OpenMode::kCreate); });
  if (!created.ok()) return created.error();
  std::unique_ptr<File> file = std::move(*created);
  const std::string next_current = NextCurrentPath(number);
  if (const Status status = MakeReady(*file, bytes, number, next_current); !status.ok()) {
    // CURRENT still names the old MANIFEST, so the new MANIFEST is unused and can be removed.
    // FAILPOINT: manifest_discard
    static_cast<void>(Step("manifest_discard", [&] { return fs_.RemoveFile(path); }));
    if (status.error().code() == Code::kNoSpace) return status;
    return Break(status.error());
  }
  // FAILPOINT: current_rename
  Status status = SyncStep("current_rename", [&] {
    return fs_.Rename(next_current, JoinPath(directory_, kCurrentName));
  });
  // FAILPOINT: current_directory_sync
  if (status.ok()) {
    status = SyncStep("current_directory_sync", [&] { return fs_.SyncDirectory(directory_); });
  }
  // If the rename or the directory sync failed, CURRENT on disk may name either MANIFEST. Reject
  // all further edits, so that both files keep describing the same state.
  if (!status.ok()) return Break(status.error());

  const std::uint64_t old = std::exchange(number_, number);
  file_ = std::move(file);
  end_ = snapshot_end_ = bytes.size();
  rotate_at_ = std::max(kManifestRotateBytes, kManifestRotateSnapshots * end_);
  // Remove the old MANIFEST and ignore any failure. If the file stays, it is deleted the next time
  // the database is opened.
  // FAILPOINT: manifest_remove
  if (old != 0) {
    static_cast<void>(Step("manifest_remove", [&] {
      return fs_.RemoveFile(JoinPath(directory_, ManifestName(old)));
    }));
  }
  return OkStatus();
}

// Returns the path of the temporary file that will be renamed to CURRENT. The usual name is
// CURRENT.tmp. That name is used if no such file exists, or if the file was left by a crash of this
// database. If the file belongs to another program, a different name is chosen so that the file is
// not overwritten.
std::string Manifest::NextCurrentPath(std::uint64_t number) const {
  std::string path = JoinPath(directory_, kNextCurrentName);
  const auto kind = fs_.KindOf(path);
  if (!kind.ok() || *kind == NameKind::kNothing) return path;
  const auto contents = fs_.ReadFile(path, kTextLineSizeMax);
  const bool ours =
      *kind == NameKind::kFile && contents.ok() && MayBeginWith(*contents, kManifestPrefix);
  return ours ? path : JoinPath(directory_, OtherNextCurrentName(number));
}

// Writes and syncs the new MANIFEST, and then the temporary file that will be renamed to CURRENT.
// CURRENT itself is not changed yet.
Status Manifest::MakeReady(File& file, std::string_view bytes, std::uint64_t number,
                           const std::string& next_current) {
  // FAILPOINT: manifest_snapshot_write
  RETURN_IF_ERROR(Step("manifest_snapshot_write", [&] { return file.WriteAt(0, bytes); }));
  // FAILPOINT: manifest_snapshot_sync
  RETURN_IF_ERROR(SyncStep("manifest_snapshot_sync", [&] { return file.Sync(); }));
  // FAILPOINT: manifest_directory_sync
  RETURN_IF_ERROR(
      SyncStep("manifest_directory_sync", [&] { return fs_.SyncDirectory(directory_); }));
  // FAILPOINT: current_sync
  return fs_.WriteFileSynced(next_current, EncodeCurrent(number), "current_sync");
}

std::string Manifest::Encode(Clock& clock, const FileIdentity& identity, const ManifestState& state,
                             std::uint64_t next_file_number) {
  const std::uint32_t compatible = state.edit_count != 0 ? kFeatureDependencies : 0;
  std::string bytes = EncodeFileHeader({.magic = std::string(kManifestMagic),
                                        .incompatible_features = state.features,
                                        .compatible_features = compatible,
                                        .identity = identity,
                                        .created_micros = clock.WallMicros()});
  const RecordWriter writer(identity);
  RecordType type = RecordType::kManifestSnapshot;
  for (const std::string& payload : EncodeSnapshot(state, next_file_number)) {
    writer.AppendTo(bytes, bytes.size(), type, payload);
    type = RecordType::kManifestEdit;
  }
  return bytes;
}

Error Manifest::Break(const Error& cause) {
  broken_ = Error(Code::kShutDown, JoinPath(directory_, ManifestName(number_)) +
                                       ": no change is accepted after \"" + cause.message() +
                                       "\": reopen the database");
  // Return kIoError even if the original error was kNoSpace. kNoSpace would promise the caller that
  // the edit is not on disk, but the edit may have reached the disk.
  return {Code::kIoError, cause.message()};
}

}  // namespace beachdb
