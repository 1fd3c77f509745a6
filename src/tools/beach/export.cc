#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <vector>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "format/file_names.h"
#include "format/identity.h"
#include "io/file_system.h"
#include "stream/export_stream.h"
#include "text/csv_text.h"
#include "text/numbers.h"
#include "text/record_text.h"
#include "tools/beach/collection_text.h"
#include "tools/beach/database.h"
#include "tools/cli/descriptor.h"
#include "tools/cli/progress.h"
#include "tools/import/chunk_json.h"
#include "tools/import/load_input.h"
#include "tools/import/text_input.h"
#include "types/transfer/chunk.h"

namespace beachdb::tools {
namespace {

// Writes the export to a newly created file, or to the console.
class Output {
 public:
  explicit Output(Console& console) : console_(console) {}
  ~Output() {
    if (fd_ >= 0) ::close(fd_);
  }
  Output(const Output&) = delete;
  Output& operator=(const Output&) = delete;

  Status Open(const std::string& path) {
    if (path == "-") return OkStatus();
    path_ = path;
    fd_ = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    if (fd_ >= 0) return OkStatus();
    if (errno == EEXIST) {
      return Error(Code::kInvalidArgument,
                   path + " already exists and is not overwritten: name another file");
    }
    return Error(Code::kInvalidArgument,
                 fmt::format("cannot create {}: {}", path, std::strerror(errno)));
  }

  Status Write(std::string_view bytes) {
    bytes_ += bytes.size();
    if (path_.empty()) {
      console_.WriteBytes(bytes);
      return OkStatus();
    }
    constexpr std::size_t kBuffer = 1u << 20;
    buffer_ += bytes;
    return buffer_.size() < kBuffer ? OkStatus() : Flush();
  }

  // Flushes the output. If the output is a file, also syncs the file and its directory.
  Status Finish() {
    if (path_.empty()) return console_.Flush();
    RETURN_IF_ERROR(Flush());
    if (::fsync(fd_) != 0) return Failed("syncing");
    const std::size_t slash = path_.rfind('/');
    const std::string parent = slash == std::string::npos ? "." : path_.substr(0, slash + 1);
    return PosixFileSystem().SyncDirectory(parent);
  }

  // Removes the output file of a failed export. A partial file could be mistaken for a complete
  // export, and would make the next export to the same path fail.
  Status Discard() { return path_.empty() ? OkStatus() : PosixFileSystem().RemoveFile(path_); }

  bool to_file() const { return !path_.empty(); }
  bool closed() const { return path_.empty() && console_.closed(); }
  std::uint64_t bytes() const { return bytes_; }

 private:
  Status Flush() {
    if (!WriteAll(fd_, buffer_)) return Failed("writing");
    buffer_.clear();
    return OkStatus();
  }
  Error Failed(const char* doing) const {
    return {errno == ENOSPC ? Code::kNoSpace : Code::kIoError,
            fmt::format("{} {}: {}; the file is incomplete, and its last record may be cut short",
                        doing, path_, std::strerror(errno))};
  }

  Console& console_;
  std::string path_;  // empty when writing to the console
  int fd_ = -1;
  std::string buffer_;
  std::uint64_t bytes_ = 0;
};

Result<DatabaseId> IdentityOf(const Common& common) {
  constexpr std::uint64_t kLineMax = 4096;
  ASSIGN_OR_RETURN(const std::string line,
                   FilesOf(common).ReadFile(JoinPath(common.directory, kIdentityName), kLineMax));
  return DecodeIdentity(line);
}

struct Exported {
  std::uint64_t records = 0;
  std::uint64_t ends_lost = 0;  // number of records whose TTL was dropped by the export format
};

// Writes the current record, which is a collection. Returns false if it has expired before any of
// it was written.
Result<bool> WriteCollection(const Records& at, ExportFormat format, ExportWriter& stream,
                             Output& out) {
  ASSIGN_OR_RETURN(const types::Collection collection, at.OpenCollection());
  if (format == ExportFormat::kTsv || format == ExportFormat::kCsv) {
    const Error refusal =
        FormatHoldsOnlyStrings(format == ExportFormat::kTsv ? "TSV" : "CSV", collection);
    return Error(refusal.code(), refusal.message() + " or batches");
  }
  bool has_begun = false;
  const Status written = types::WriteChunks(collection, [&](const types::Chunk& chunk) -> Status {
    has_begun = true;
    if (format == ExportFormat::kBatches) {
      return stream.PutChunk(at.key().empty() ? kStoredEmptyKey : at.key(), chunk.Encode(),
                             at.expires_at_ms());
    }
    ASSIGN_OR_RETURN(const std::string line, ToChunkLine(at.key(), chunk, at.expires_at_ms()));
    return out.Write(line + "\n");
  });
  if (written.ok()) return true;
  if (written.error().code() == Code::kConflict && !has_begun) return false;
  return AboutCollection(at.key(), written.error());
}

// Writes all records of the iterator in the given format, and returns their counts.
Result<Exported> WriteRecords(Records& it, ExportFormat format, const DatabaseId& database,
                              Output& out, Progress& progress) {
  ExportWriter stream(database, [&](std::string_view bytes) { return out.Write(bytes); });
  Exported exported;
  if (format == ExportFormat::kCsv) RETURN_IF_ERROR(out.Write(std::string(kCsvHeader) + "\n"));
  for (; it.Valid() && !out.closed(); it.Next()) {
    if (it.is_collection()) {
      ASSIGN_OR_RETURN(const bool written, WriteCollection(it, format, stream, out));
      if (written) progress.Show(++exported.records, 0, 0);
      continue;
    }
    const bool is_table = format == ExportFormat::kTsv || format == ExportFormat::kCsv;
    if (is_table && it.key().empty() && it.value().empty()) {
      return Error(Code::kInvalidArgument,
                   "the empty key has an empty value, which TSV and CSV cannot tell from a blank "
                   "row: use --format jsonl or batches");
    }
    switch (format) {
      case ExportFormat::kTsv: {
        const std::string line = ToTsvLine(it.key(), it.value());
        if (exported.records == 0) {
          // If the first record looks like a TSV header line, write a real header above it.
          // Otherwise `beach load` would mistake the record for the header and skip it.
          RETURN_IF_ERROR(
              out.Write(TsvHeaderColumns(line) ? "Key\tValue\n" : ByteOrderMarkFor(line)));
        }
        RETURN_IF_ERROR(out.Write(line + "\n"));
        if (it.expires_at() != 0) ++exported.ends_lost;
        break;
      }
      case ExportFormat::kCsv: {
        ASSIGN_OR_RETURN(const std::string line, ToCsvLine(it.key(), it.value()));
        RETURN_IF_ERROR(out.Write(line + "\n"));
        if (it.expires_at() != 0) ++exported.ends_lost;
        break;
      }
      case ExportFormat::kJsonl:
        RETURN_IF_ERROR(out.Write(
            ToJsonLine(it.key(), it.value(), it.expires_at(), MillisecondEnd(it.expires_at_ms())) +
            "\n"));
        break;
      case ExportFormat::kBatches:
        RETURN_IF_ERROR(stream.Put(it.key().empty() ? kStoredEmptyKey : it.key(), it.value(),
                                   it.expires_at(), MillisecondEnd(it.expires_at_ms())));
        break;
    }
    constexpr std::uint64_t kOften = 256;
    if (++exported.records % kOften == 0) progress.Show(exported.records, 0, 0);
  }
  RETURN_IF_ERROR(it.status());
  if (format == ExportFormat::kBatches) RETURN_IF_ERROR(stream.Finish());
  return exported;
}

// Prints a note that lists the server's other logical databases that hold keys. An export covers
// only one database, so the user might otherwise miss them.
Status NoteOtherDatabases(const Common& common) {
  constexpr int kServerDatabases = 16;
  const std::string own = std::to_string(common.client.database);
  std::vector<int> others;
  for (int database = 0; database < kServerDatabases; ++database) {
    if (database == common.client.database) continue;
    const std::string number = std::to_string(database);
    const Client::Words requests[] = {{"SELECT", number}, {"DBSIZE"}, {"SELECT", own}};
    const std::vector<Answer> answers = common.remote->client().Pipeline(requests);
    if (answers[0].status.ok()) RETURN_IF_ERROR(answers[2].status);
    if (!answers[0].status.ok() || !answers[1].status.ok()) {
      Say("beach", fmt::format("note: only database {} was exported, and the server did not say "
                               "whether others hold keys; --select N exports another",
                               own));
      return OkStatus();
    }
    if (answers[1].integer.value_or(0) > 0) others.push_back(database);
  }
  if (others.empty()) return OkStatus();
  Say("beach", fmt::format("note: only database {} was exported; export each other database that "
                           "holds keys with --select: {}",
                           own, fmt::join(others, ", ")));
  return OkStatus();
}

// Prints a note if the server has stored scripts, which a client cannot read.
Status NoteScripts(const Common& common) {
  const Answer stored = common.remote->client().Call({"BEACH.STORED", "SCRIPTS"});
  // A server that does not know the command has no scripts.
  if (!stored.status.ok() && stored.status.error().code() != Code::kInvalidArgument)
    return stored.status;
  if (stored.integer == 1) {
    Say("beach",
        "note: the server's stored scripts were not exported; an export of its directory or of a "
        "checkpoint includes them");
  }
  return OkStatus();
}

}  // namespace

Outcome Export(const Common& common, const ExportArguments& arguments, Console& console) {
  if (arguments.format == ExportFormat::kBatches && arguments.file == "-" &&
      console.out_is_terminal()) {
    return Error(Code::kInvalidArgument,
                 "the batches format is binary and is not written to a terminal: name a file, or "
                 "use a pipe");
  }
  ASSIGN_OR_RETURN(const std::string from, ArgumentBytes(common, arguments.from));
  ASSIGN_OR_RETURN(const std::string to, ArgumentBytes(common, arguments.to));
  ASSIGN_OR_RETURN(const std::string prefix, ArgumentBytes(common, arguments.prefix));
  ASSIGN_OR_RETURN(DatabaseUse db, OpenToRead(common));
  ASSIGN_OR_RETURN(const DatabaseId database,
                   arguments.format == ExportFormat::kBatches ? IdentityOf(common) : DatabaseId());
  Output out(console);
  RETURN_IF_ERROR(out.Open(arguments.file));
  IteratorOptions options;
  options.fill_cache = false;
  options.lower = from;
  options.upper = to;
  options.prefix = prefix;
  Exported exported;
  {
    Progress progress(console, "exporting", "records");
    Records it = db.Walk(options, ScanOrder::kForward, ServerRecords::kScripts);
    const auto written = WriteRecords(it, arguments.format, database, out, progress);
    if (!written.ok()) {
      const Code code = written.error().code();
      if (code == Code::kInvalidArgument || code == Code::kConflict) RETURN_IF_ERROR(out.Discard());
      return written.error();
    }
    exported = *written;
  }
  RETURN_IF_ERROR(out.Finish());
  RETURN_IF_ERROR(db.Close());
  if (common.remote != nullptr) {
    RETURN_IF_ERROR(NoteOtherDatabases(common));
    RETURN_IF_ERROR(NoteScripts(common));
  }
  if (exported.ends_lost > 0) {
    Say("beach", fmt::format("note: the TTL of {} was not exported, because {} cannot store it; "
                             "--format jsonl and batches keep TTLs",
                             Counted(exported.ends_lost, "record"),
                             arguments.format == ExportFormat::kTsv ? "TSV" : "CSV"));
  }
  if (!out.to_file()) return kExitDone;
  if (common.json) {
    console.WriteLine(
        JsonObject().Add("exported", exported.records).Add("bytes", out.bytes()).Text());
  } else {
    console.WriteLine(fmt::format("exported {} ({}) to {}", Counted(exported.records, "record"),
                                  FormatBytes(out.bytes()), arguments.file));
  }
  return kExitDone;
}

}  // namespace beachdb::tools
