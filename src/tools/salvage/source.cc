#include "tools/salvage/source.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "format/current.h"
#include "format/file_names.h"
#include "format/identity.h"
#include "manifest/manifest_reader.h"
#include "manifest/newer_manifest.h"
#include "tools/inspect/closed_database.h"
#include "tools/salvage/table_blocks.h"
#include "wal/feed_state.h"

namespace beachdb::tools {
namespace {

constexpr std::uint64_t kTextFileMax = 4096;  // the maximum size of CURRENT and IDENTITY, in bytes

// Fails with kBusy if a process holds the database lock. The function only queries the lock,
// because taking the lock would write to the corrupt database's directory.
Status CheckNotLocked(const std::string& directory) {
  const std::string path = LockPath(directory);
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (fd < 0) return OkStatus();  // Without a lock file, no process can hold the lock.
  struct flock whole {};
  whole.l_type = F_WRLCK;
  whole.l_whence = SEEK_SET;
  const bool held = ::fcntl(fd, F_OFD_GETLK, &whole) == 0 && whole.l_type != F_UNLCK;
  ::close(fd);
  if (!held) return OkStatus();
  return Error(Code::kBusy, path + ": another process has the database open: close it there first");
}

class Looker {
 public:
  Looker(FileSystem& fs, SalvageSource& source, SalvageReport& report)
      : fs_(fs), source_(source), report_(report) {}

  Status Look() {
    auto names = fs_.List(source_.directory);
    if (!names.ok()) return Error(Code::kInvalidArgument, names.error().message());
    for (const std::string& name : *names) {
      const auto file = ParseFileName(name);
      if (!file) continue;
      if (file->type == FileType::kTable) tables_.insert(file->number);
      if (file->type == FileType::kLog) logs_.insert(file->number);
      if (file->type == FileType::kManifest) manifests_.insert(file->number);
    }
    if (tables_.empty() && logs_.empty() && manifests_.empty()) {
      return Error(Code::kInvalidArgument,
                   source_.directory + " holds no file of a database (*.sst, *.wal, MANIFEST-*)");
    }
    RETURN_IF_ERROR(FindIdentity());
    if (FollowManifest()) return OkStatus();
    TakeEverything();
    return OkStatus();
  }

 private:
  void Note(std::string text) { report_.notes.push_back(std::move(text)); }
  std::string PathOf(std::string_view name) const { return JoinPath(source_.directory, name); }

  // Reads the database ID from the file IDENTITY. If IDENTITY is unreadable, uses the ID that
  // appears most often in the headers of the database's other files.
  Status FindIdentity() {
    const auto line = fs_.ReadFile(PathOf(kIdentityName), kTextFileMax);
    const auto id = line.ok() ? DecodeIdentity(*line) : Result<DatabaseId>(line.error());
    if (id.ok()) {
      source_.identity = *id;
      return OkStatus();
    }
    std::map<DatabaseId, std::size_t> votes;
    const auto vote = [&](const std::set<std::uint64_t>& numbers,
                          std::string (*name)(std::uint64_t), std::string_view magic) {
      for (const std::uint64_t number : numbers) {
        const auto file = fs_.Open(PathOf(name(number)), OpenMode::kRead);
        if (!file.ok()) continue;
        std::string bytes(kFileHeaderSize, '\0');
        const auto read = (*file)->ReadAt(0, bytes);
        if (!read.ok() || *read != bytes.size()) continue;
        const auto header = DecodeFileHeader(bytes, magic);
        if (header.ok()) ++votes[header->identity.database];
      }
    };
    vote(tables_, TableName, kTableMagic);
    vote(logs_, LogName, kWalMagic);
    vote(manifests_, ManifestName, kManifestMagic);
    if (votes.empty()) {
      return Error(
          Code::kCorruption,
          fmt::format(
              "{}; and no other file has the database ID, which is needed to verify checksums",
              id.error().message()));
    }
    const auto most =
        std::max_element(votes.begin(), votes.end(),
                         [](const auto& a, const auto& b) { return a.second < b.second; });
    source_.identity = most->first;
    Note(fmt::format("IDENTITY cannot be read ({}): the headers of {} of the files name {}",
                     id.error().message(), most->second, FormatDatabaseId(most->first)));
    return OkStatus();
  }

  // Returns the number of the MANIFEST to use, or nullopt if there is none.
  std::optional<std::uint64_t> FindManifest() {
    const auto line = fs_.ReadFile(PathOf(kCurrentName), kTextFileMax);
    const auto number = line.ok() ? DecodeCurrent(*line) : Result<std::uint64_t>(line.error());
    if (number.ok()) return *number;
    Note(fmt::format("CURRENT cannot be read: {}", number.error().message()));
    if (manifests_.empty()) return std::nullopt;
    Note(fmt::format("{} is taken: the newest there is", ManifestName(*manifests_.rbegin())));
    return *manifests_.rbegin();
  }

  // Loads the MANIFEST `number`. If the directory also holds a newer one, the method loads that
  // instead, and changes `number`.
  Result<LoadedManifest> LoadNewest(std::uint64_t& number) {
    ASSIGN_OR_RETURN(LoadedManifest named,
                     LoadManifest(fs_, source_.directory, number, source_.identity));
    ASSIGN_OR_RETURN(
        const std::optional<std::uint64_t> newer,
        FindNewerManifest(fs_, source_.directory, {source_.identity, number}, named.state));
    if (!newer) return named;
    Note(fmt::format("the directory holds files of two states: {} is taken, which is newer than {}",
                     ManifestName(*newer), ManifestName(number)));
    number = *newer;
    return LoadManifest(fs_, source_.directory, number, source_.identity);
  }

  // Returns true if a table that `state` does not list has writes that come from a WAL file that is
  // gone. The MANIFEST has then lost the edit of that flush, or was replaced by an older copy.
  bool HasLostFlush(const ManifestState& state, const std::map<std::uint64_t, FileRef>& live) {
    return std::ranges::any_of(tables_, [&](std::uint64_t table) {
      if (live.contains(table)) return false;
      const auto properties = ReadTableProperties(fs_, PathOf(TableName(table)));
      return properties.ok() && properties->job.origin == TableOrigin::kFlush &&
             properties->largest_seqno > state.last_seqno &&
             std::ranges::any_of(properties->job.inputs,
                                 [&](std::uint64_t log) { return !logs_.contains(log); });
    });
  }

  bool FollowManifest() {
    auto number = FindManifest();
    if (!number) {
      LoseManifest("MANIFEST", "there is none");
      return false;
    }
    const auto loaded = LoadNewest(*number);
    if (!loaded.ok()) {
      LoseManifest(ManifestName(*number), loaded.error().message());
      return false;
    }
    source_.has_manifest = true;
    source_.state = loaded->state;
    source_.last_seqno = loaded->state.last_seqno;
    std::map<std::uint64_t, FileRef> live;
    source_.version = loaded->state.version;
    for (const FileRef& file : source_.version->AllFiles()) live.emplace(file->number, file);
    std::map<std::uint64_t, ValueCount> live_values;
    for (const ValueTable& table : source_.version->values) {
      live_values.emplace(table.file->number, table.live());
    }
    if (!loaded->torn.empty()) {
      Note(
          fmt::format("{} ends in an edit that is not whole (offset {}): it was never finished, or "
                      "was damaged later",
                      ManifestName(*number), loaded->end));
    }
    if (!loaded->torn.empty() || HasLostFlush(loaded->state, live)) AddUnnamed(*number, live);
    for (const auto& [table, recorded] : live) {
      const auto values = live_values.find(table);
      const bool holds_values = values != live_values.end();
      if (holds_values && values->second.values == 0) continue;
      if (tables_.contains(table)) {
        source_.tables.push_back({table, recorded, holds_values});
      } else if (holds_values) {
        source_.missing_value_tables.push_back(MissingFile(*recorded));
      } else {
        LoseTable(*recorded);
      }
    }
    for (const std::uint64_t log : logs_) {
      if (log >= loaded->state.log_number) source_.logs.push_back(log);
    }
    return true;
  }

  // Adds the table files that the MANIFEST does not list to the set of files to salvage. This step
  // is needed when the MANIFEST's last edit is incomplete or lost. A table that the unreadable
  // edit added may hold the only copy of some data.
  void AddUnnamed(std::uint64_t manifest, std::map<std::uint64_t, FileRef>& live) {
    for (const std::uint64_t table : tables_) {
      if (!live.emplace(table, nullptr).second) continue;
      report_.may_reappear.push_back(
          fmt::format("{} is used although {} does not name it: it may be older than what the lost "
                      "edit said",
                      TableName(table), ManifestName(manifest)));
    }
  }

  void LoseManifest(const std::string& name, std::string reason) {
    const auto size = fs_.FileSize(PathOf(name));
    report_.losses.push_back({.file = name,
                              .begin = 0,
                              .end = size.ok() ? *size : 0,
                              .reason = std::move(reason),
                              .from = {},
                              .to = {},
                              .entries = {}});
  }

  static Loss MissingFile(const FileMetadata& recorded) {
    return {.file = TableName(recorded.number),
            .begin = 0,
            .end = recorded.size,
            .reason = "the file is missing, but the MANIFEST names it",
            .from = recorded.smallest,
            .to = recorded.largest,
            .entries = recorded.entries};
  }

  void LoseTable(const FileMetadata& recorded) {
    report_.losses.push_back(MissingFile(recorded));
    if (const auto seqnos = ReferenceSeqnos(&recorded)) {
      source_.lost_references.push_back({recorded.smallest, recorded.largest, *seqnos});
    }
  }

  void TakeEverything() {
    report_.may_reappear.emplace_back(
        "without a MANIFEST nobody knows which files are stale: all *.sst and *.wal files are "
        "used, "
        "also those whose deletions were merged away since, and whether a file is missing cannot "
        "be "
        "told");
    for (const std::uint64_t table : tables_) source_.tables.push_back({table, nullptr});
    OmitRetainedLogs();
    source_.logs.assign(logs_.begin(), logs_.end());
  }

  // Omits the flushed WAL files that the change feed retains. They may be far larger than memory,
  // and may hold the records of failed writes. Without a readable CHANGE_FEED, they look like any
  // other WAL file.
  void OmitRetainedLogs() {
    const auto contents = fs_.ReadFile(PathOf(kFeedStateName), kFeedStateSizeMax);
    if (!contents.ok()) return;
    const Result<FeedState> feed = DecodeFeedState(*contents, source_.identity);
    if (!feed.ok()) return Note(feed.error().message());
    Seqno flushed = 0;
    for (const std::uint64_t table : tables_) {
      const auto properties = ReadTableProperties(fs_, PathOf(TableName(table)));
      if (properties.ok()) flushed = std::max(flushed, properties->largest_seqno);
    }
    for (const LogExtent& log : feed->logs) {
      if (log.last <= flushed) logs_.erase(log.number);
    }
  }

  FileSystem& fs_;
  SalvageSource& source_;
  SalvageReport& report_;
  std::set<std::uint64_t> tables_, logs_, manifests_;  // the numbers of the files in the directory
};

}  // namespace

Result<SalvageSource> SalvageSource::Look(FileSystem& fs, const std::string& directory,
                                          SalvageReport& report) {
  SalvageSource source;
  source.directory = directory;
  RETURN_IF_ERROR(CheckNotLocked(directory));
  RETURN_IF_ERROR(Looker(fs, source, report).Look());
  return source;
}

}  // namespace beachdb::tools
