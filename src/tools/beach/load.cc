#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <ctime>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "kv/batch_format.h"
#include "kv/expiry.h"
#include "rdb_keys/index_definition.h"
#include "text/numbers.h"
#include "tools/beach/database.h"
#include "tools/beach/load_target.h"
#include "tools/cli/consent.h"
#include "tools/cli/descriptor.h"
#include "tools/cli/progress.h"
#include "tools/import/load_input.h"
#include "tools/import/load_position.h"
#include "tools/import/repeated_keys.h"
#include "types/transfer/chunk.h"

namespace beachdb::tools {
namespace {

// A batch is committed as soon as it reaches kBatchRecords records or kBatchBytes bytes.
constexpr std::uint32_t kBatchRecords = 1000;
constexpr std::size_t kBatchBytes = 1u << 20;

// Implements --ack-log. After each batch becomes durable, this class appends the number of the
// batch's last input line to the log file. Each entry is written with one unbuffered write(2), so
// the entry survives if this process is killed.
class AckLog {
 public:
  AckLog() = default;
  ~AckLog() {
    if (fd_ >= 0) ::close(fd_);
  }
  AckLog(const AckLog&) = delete;
  AckLog& operator=(const AckLog&) = delete;

  Status Open(const std::string& path) {
    fd_ = ::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
    if (fd_ < 0) return Failed("opening", path);
    path_ = path;
    return {};
  }

  Status Append(std::uint64_t line_number) {
    if (fd_ < 0 || WriteAll(fd_, std::to_string(line_number) + "\n")) return {};
    return Failed("writing", path_);
  }

 private:
  static Error Failed(const char* doing, const std::string& path) {
    return {Code::kIoError, fmt::format("{} {}: {}", doing, path, std::strerror(errno))};
  }

  int fd_ = -1;
  std::string path_;
};

// Checks the chunks of collections in the input. Each chunk must be well formed, and the chunks of
// a collection must be complete and consecutive.
class ChunkSequence {
 public:
  // Checks the next operations of the input, and returns kInvalidArgument if they are invalid.
  Status Check(const WriteBatch& batch) {
    BatchReader reader(batch.bytes());
    for (BatchOp op; reader.Next(op);) {
      if (op.kind != Kind::kPutMarked) {
        RETURN_IF_ERROR(CheckEnd());
        if (op.kind == Kind::kPut && op.key.starts_with(rdb_keys::kIndexRecordPrefix))
          RETURN_IF_ERROR(rdb_keys::IndexDefinition::Decode(op.value));
        continue;
      }
      ASSIGN_OR_RETURN(const types::Chunk chunk, types::Chunk::Decode(ValueBehindExpiry(op.value)));
      if (!open_ && chunk.part != 0) {
        return Error(Code::kInvalidArgument,
                     fmt::format("expected part 0 of the {} '{}', found part {}",
                                 types::NameOf(chunk.type), EscapeBytes(op.key), chunk.part));
      }
      if (open_ &&
          (op.key != open_->key || chunk.type != open_->type || chunk.part != open_->next_part))
        return CheckEnd();
      open_.reset();
      if (chunk.more) open_ = Open{std::string(op.key), chunk.type, chunk.part + 1};
    }
    return OkStatus();
  }

  // Returns true if the last chunk of a collection has yet to come.
  bool is_within_collection() const { return open_.has_value(); }
  // Returns kInvalidArgument if the input must not end here.
  Status CheckEnd() const {
    if (!open_) return OkStatus();
    return Error(
        Code::kInvalidArgument,
        fmt::format("the {} '{}' is incomplete: its part {} is missing", types::NameOf(open_->type),
                    EscapeBytes(open_->key), open_->next_part));
  }

 private:
  struct Open {
    std::string key;
    types::Type type = types::Type::kHash;
    std::uint64_t next_part = 0;
  };
  std::optional<Open> open_;
};

class Loader {
 public:
  // If `position` is not null, the loader saves its progress in that file, for use by --resume.
  Loader(DatabaseUse& db, const Common& common, LoadInput& input, LoadPositionFile* position,
         Consent consent)
      : db_(db),
        server_(common.remote),
        selected_(common.client.database),
        input_(input),
        position_(position),
        consent_(consent) {}

  Status OpenAckLog(const std::string& path) { return ack_log_.Open(path); }

  // Skips the part of the input that an earlier, interrupted load has already stored. Fails if that
  // part of the input has changed since the earlier load.
  Status SkipTo(const LoadPosition& stored) {
    while (done_.offset < stored.offset) {
      ASSIGN_OR_RETURN(const bool more, input_.Next());
      if (!more) break;
      Advance(done_);
    }
    if (done_ == stored) return OkStatus();
    return Error(Code::kInvalidArgument,
                 fmt::format("{} is not the input whose load was interrupted: expected checksum "
                             "{:08x} of its first {} bytes, found {:08x} of {}; to start another "
                             "load remove {}",
                             input_.name(), stored.checksum, stored.offset, done_.checksum,
                             done_.offset, position_->path()));
  }

  // Loads the input until its end or the first invalid line. All records before an invalid line are
  // committed.
  Status Run(Progress& progress) {
    resumable_ = read_ = done_;
    for (;;) {
      const auto more = input_.Next();
      if (!more.ok() || !*more) {
        RETURN_IF_ERROR(Commit());
        RETURN_IF_ERROR(more);
        return chunks_.CheckEnd();
      }
      // If the next piece of input is large, commit the pending records first. The piece may be a
      // batch from an export file that already has the maximum batch size. Adding it to the pending
      // records would then exceed that size.
      if (input_.size() > kBatchBytes) RETURN_IF_ERROR(Commit());
      if (const Status taken = Take(); !taken.ok()) {
        RETURN_IF_ERROR(Commit());
        return taken.error().WithContext(input_.Where());
      }
      if (batch_.count() >= kBatchRecords || batch_.bytes().size() >= kBatchBytes) {
        RETURN_IF_ERROR(Commit());
        progress.Show(committed_, input_.bytes_read(), input_.total_bytes());
      }
    }
  }

  std::uint64_t committed() const { return committed_; }
  bool is_within_collection() const { return chunks_.is_within_collection(); }

  // Prints notes about records that were not stored exactly as they appear in the input, for
  // example because a key was repeated.
  void SayNotes() {
    for (const std::string& note : input_.Notes()) Say("beach", note);
    const std::uint64_t repeats = keys_.Count();
    if (repeats > 0) {
      Say("beach", fmt::format("note: {}{} repeated a key and replaced its earlier value",
                               keys_.exact() ? "" : "about ", Counted(repeats, "record")));
    } else if (!keys_.exact()) {
      Say("beach",
          "note: only a sample of the keys was checked for repeats; `beach count` shows how many "
          "records there are");
    }
    if (expired_ > 0) {
      Say("beach", fmt::format("note: {} had already expired by this machine's clock",
                               Counted(expired_, "record")));
    }
  }

 private:
  Status Take() {
    unit_.Clear();
    RETURN_IF_ERROR(input_.AddTo(unit_));
    RETURN_IF_ERROR(chunks_.Check(unit_));
    RETURN_IF_ERROR(batch_.Append(unit_));
    Advance(read_);
    if (!chunks_.is_within_collection()) resumable_ = read_;
    return OkStatus();
  }

  void Advance(LoadPosition& position) const {
    position.offset += input_.size();
    position.lines = input_.line_number();
    position.records += input_.records();
    if (position_ != nullptr) position.checksum = input_.Extend(position.checksum);
  }

  Status Commit() {
    if (batch_.empty()) return {};
    const bool is_rdb = input_.format() == LoadFormat::kRdb;
    if (server_ == nullptr) {
      RETURN_IF_ERROR(WriteToDirectory(db_.local(), batch_, consent_));
    } else {
      RETURN_IF_ERROR(is_rdb ? WriteToAllDatabases(*server_, batch_, consent_)
                             : WriteToServer(*server_, selected_, batch_, consent_));
    }
    const Moment now{static_cast<std::uint64_t>(std::time(nullptr))};
    BatchReader reader(batch_.bytes());
    for (BatchOp op; reader.Next(op);) {
      if (op.kind == Kind::kPutMarked) {
        // A collection counts as one record when its last chunk is stored.
        ASSIGN_OR_RETURN(const auto chunk, types::Chunk::Decode(ValueBehindExpiry(op.value)));
        if (chunk.more) continue;
      }
      ++committed_;
      if (!is_rdb) keys_.Add(op.key);  // Redis writes each key once.
      if (HasTtl(op.kind, op.value) && !EndOf(op.kind, op.value).IsAfter(now)) ++expired_;
    }
    batch_.Clear();
    if (done_ == resumable_) return OkStatus();
    done_ = resumable_;
    if (position_ != nullptr) RETURN_IF_ERROR(position_->Write(done_));
    return ack_log_.Append(done_.lines != 0 ? done_.lines : done_.records);
  }

  DatabaseUse& db_;
  Remote* server_;      // nullptr if the database is local
  const int selected_;  // the database of --select
  LoadInput& input_;
  LoadPositionFile* position_;
  Consent consent_;
  AckLog ack_log_;
  WriteBatch unit_;  // the operations of the current line, row or batch of the input
  WriteBatch batch_;
  ChunkSequence chunks_;
  LoadPosition read_;  // how far the input has been read, including uncommitted records
  // The latest read position that is not within a collection. A resumed load starts a collection
  // again from its first chunk, because appending a chunk twice would duplicate list elements.
  LoadPosition resumable_;
  LoadPosition done_;  // how far the input has been durably stored in the database
  std::uint64_t committed_ = 0;
  RepeatedKeys keys_;
  std::uint64_t expired_ = 0;
};

// Validates the input before the database is opened, so that a rejected file changes nothing and
// creates no database.
//
// Normally the whole input is checked, but in two cases only the first line or batch is. The first
// case is a pipe, which can be read only once. The second case is --resume. There the load should
// store the records that precede an error, so that a later run can continue from that point.
Status CheckBefore(LoadInput& input, const LoadArguments& arguments, const Console& console) {
  const bool whole = input.is_file() && !arguments.resume;
  Progress progress(console, "checking ", "records");
  WriteBatch batch;
  ChunkSequence chunks;
  // A column that --key has chosen may not be unique, and rows would then be lost.
  const bool needs_unique_keys = whole && !arguments.source.key.empty() && !arguments.source.force;
  RepeatedKeys keys;
  std::uint64_t records = 0;
  for (;;) {
    const auto more = input.Next();
    Status taken = more.ok() ? OkStatus() : Status(more.error());
    if (more.ok() && *more) {
      taken = input.AddTo(batch);
      if (taken.ok()) taken = chunks.Check(batch);
      if (!taken.ok()) taken = taken.error().WithContext(input.Where());
    } else if (more.ok()) {
      taken = chunks.CheckEnd();
    }
    if (!taken.ok()) {
      const std::string before =
          whole && records > 0
              ? fmt::format(" (--resume stores the {} before it)", Counted(records, "record"))
              : "";
      return Error(taken.error().code(), taken.error().message() + "; nothing was stored" + before);
    }
    if (!*more) break;
    if (!whole) {
      input.Stay();
      return OkStatus();
    }
    records += batch.count();
    if (BatchOp op; needs_unique_keys && BatchReader(batch.bytes()).Next(op)) keys.Add(op.key);
    batch.Clear();
    constexpr std::uint64_t kOften = 1024;
    if (records % kOften == 0) progress.Show(records, input.bytes_read(), input.total_bytes());
  }
  if (const std::uint64_t repeats = keys.Count(); repeats > 0) {
    return Error(
        Code::kInvalidArgument,
        fmt::format("{}: {}{} repeated a key and would replace an earlier one: give --key "
                    "a unique column or field, or add --force to keep the last record of "
                    "each key; nothing was stored",
                    input.name(), keys.exact() ? "" : "about ", Counted(repeats, "record")));
  }
  return whole ? input.Rewind() : OkStatus();
}

// Returns the file in which --resume saves its progress. The file is normally in the database
// directory. A server's database directory is not accessible, so a load into a server keeps the
// file in the working directory. The file name then includes the server and the database number.
// Otherwise a load into a different database could use the same file and wrongly skip records.
LoadPositionFile PositionFileOf(const Common& common) {
  if (common.remote == nullptr) return LoadPositionFile(common.directory);
  return LoadPositionFile(
      ".", fmt::format("-{:08x}-{}", crc32c::Value(common.server), common.client.database));
}

// Runs a load with --resume. Skips the input up to the saved position, loads the rest of the input,
// and then removes the file that holds the position.
Status LoadOn(Loader& loader, LoadPositionFile& position, LoadPosition& resumed_at,
              Progress& progress) {
  ASSIGN_OR_RETURN(const auto stored, position.Read());
  if (stored) {
    RETURN_IF_ERROR(loader.SkipTo(*stored));
    resumed_at = *stored;
  }
  RETURN_IF_ERROR(loader.Run(progress));
  return position.Remove();
}

}  // namespace

Outcome Load(const Common& common, const LoadArguments& arguments, Console& console) {
  if (arguments.source.format == LoadFormat::kRdb) {
    if (arguments.sorted)
      return Error(Code::kInvalidArgument, "an RDB file is not sorted: remove --sorted");
    if (common.client.database != 0)
      return Error(Code::kInvalidArgument, "an RDB file names its databases: remove --select");
  }
  if (arguments.sorted) return LoadSorted(common, arguments, console);
  ASSIGN_OR_RETURN(LoadInput input, LoadInput::Open(arguments.source));
  RETURN_IF_ERROR(CheckBefore(input, arguments, console));
  ASSIGN_OR_RETURN(DatabaseUse db, OpenToChangeKeys(common, IfMissing::kCreate));
  if (common.remote != nullptr) RETURN_IF_ERROR(common.remote->AllowSlotOrder());
  LoadPositionFile position = PositionFileOf(common);
  LoadPosition resumed_at;
  Loader loader(db, common, input, arguments.resume ? &position : nullptr,
                Consent(arguments.source.force));
  if (!arguments.ack_log.empty()) RETURN_IF_ERROR(loader.OpenAckLog(arguments.ack_log));
  Status loaded;
  {
    Progress progress(console, "loading  ", "records");
    loaded =
        arguments.resume ? LoadOn(loader, position, resumed_at, progress) : loader.Run(progress);
  }
  if (loader.committed() > 0 || loaded.ok()) loader.SayNotes();
  if (!loaded.ok()) {
    if (loader.is_within_collection())
      Say("beach", "note: the last collection may be stored only in part; load it again");
    return Error(loaded.error().code(),
                 fmt::format("{}; {} before it committed", loaded.error().message(),
                             Counted(resumed_at.records + loader.committed(), "record")));
  }
  RETURN_IF_ERROR(db.Close());
  if (common.json) {
    JsonObject json;
    json.Add("loaded", loader.committed()).Add("bytes_read", input.bytes_read());
    if (arguments.resume) json.Add("resumed_at", resumed_at.records);
    console.WriteLine(json.Text());
  } else {
    std::string line = fmt::format("loaded {} ({})", Counted(loader.committed(), "record"),
                                   FormatBytes(input.bytes_read()));
    if (resumed_at.offset > 0) {
      line += fmt::format(", resuming after {} of the previous load",
                          Counted(resumed_at.records, "record"));
    }
    console.WriteLine(line);
  }
  return kExitDone;
}

}  // namespace beachdb::tools
