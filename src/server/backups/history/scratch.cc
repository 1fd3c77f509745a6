#include "history/scratch.h"

#include <algorithm>
#include <cstddef>

#include "base/coding.h"
#include "base/try.h"
#include "format/file_names.h"
#include "history/effect.h"
#include "server_base/data_directory.h"

namespace beachdb::history {
namespace {

constexpr std::size_t kScratchBufferBytes = 256u << 10;
// A batch in a spool follows the five fields of its Commit and its size, with 8 bytes each.
constexpr std::size_t kSpoolHeaderBytes = 48;

// Reads an extent in order, through a buffer.
class ExtentReader {
 public:
  ExtentReader(File& file, Spool::Extent extent) : file_(file), left_(extent) {}

  bool at_end() const { return left_.begin == left_.end; }
  // Returns the next bytes, which are valid until the next call.
  Result<std::string_view> Take(std::uint64_t size) {
    if (size > unread_.size()) {
      const std::uint64_t wanted = std::max<std::uint64_t>(size, kScratchBufferBytes);
      buffer_.resize(std::min(wanted, left_.end - left_.begin));
      ASSIGN_OR_RETURN(const std::size_t got, file_.ReadAt(left_.begin, buffer_));
      if (got < size) return Error(Code::kIoError, file_.path() + ": it was cut short");
      unread_ = {buffer_.data(), got};
    }
    left_.begin += size;
    return std::exchange(unread_, unread_.substr(size)).substr(0, size);
  }

 private:
  File& file_;
  Spool::Extent left_;
  std::string buffer_;
  std::string_view unread_;
};

}  // namespace

Status WithScratchDirectory(const Source& source, const std::string& directory,
                            const std::function<Status()>& work) {
  FileSystem& fs = source.environment->file_system();
  RETURN_IF_ERROR(fs.CreateDirectory(directory));
  const Status done = work();
  const Status removed = RemoveTree(fs, directory);
  return done.ok() ? removed : done;
}

Result<Db> OpenScratchDb(const Source& source, const std::string& directory,
                         std::string_view name) {
  ASSIGN_OR_RETURN(Db db, Db::Open(JoinPath(directory, name), {.error_if_exists = true,
                                                               .memory_budget = 32u << 20,
                                                               .direct_writes = false,
                                                               .log_owner = LogOwner::kCaller,
                                                               .environment = source.environment}));
  RETURN_IF_ERROR(db.SetClockMs([] { return std::uint64_t{0}; }));
  return db;
}

Status VisitAll(Reading& reading, const Db& db,
                const std::function<Status(std::string_view key, std::string_view value)>& visit) {
  Iterator at = db.NewIterator({.fill_cache = false});
  for (at.SeekToFirst(); at.Valid(); at.Next()) {
    RETURN_IF_ERROR(reading.Step());
    RETURN_IF_ERROR(visit(at.key(), at.value()));
  }
  return at.status();
}

Status BatchingWriter::Put(const types::Record& record) {
  RETURN_IF_ERROR(record.is_metadata
                      ? pending_.PutMarked(record.key, record.value, record.expires_at_ms)
                      : pending_.PutExpiringMs(record.key, record.value, record.expires_at_ms));
  return FlushIfFull();
}

Status BatchingWriter::Apply(const BatchOp& op) {
  if (const KeyRecord record = RecordOf(op)) return Put(*record);
  RETURN_IF_ERROR(op.kind == Kind::kDelete ? pending_.Delete(op.key)
                                           : pending_.DeleteRange(op.key, op.value));
  return FlushIfFull();
}

Status BatchingWriter::FlushIfFull() {
  return pending_.bytes().size() < kScratchBufferBytes ? OkStatus() : Flush();
}

Status BatchingWriter::Flush() {
  if (pending_.empty()) return OkStatus();
  RETURN_IF_ERROR(db_.Write(pending_));
  pending_.Clear();
  return OkStatus();
}

Status Spool::Append(const Commit& commit, std::string_view batch, Extent& extent) {
  if (extent.begin == extent.end) extent.begin = written_ + pending_.size();
  PutFixed64(pending_, commit.shard);
  PutFixed64(pending_, commit.position);
  PutFixed64(pending_, commit.at.time_ms);
  PutFixed64(pending_, static_cast<std::uint64_t>(commit.at.lead_ms));
  PutFixed64(pending_, commit.is_in_interval ? 1 : 0);
  PutFixed64(pending_, batch.size());
  pending_ += batch;
  extent.end = written_ + pending_.size();
  return pending_.size() < kScratchBufferBytes ? OkStatus() : Flush();
}

Status Spool::Flush() {
  if (pending_.empty()) return OkStatus();
  RETURN_IF_ERROR(file_->WriteAt(written_, pending_));
  written_ += pending_.size();
  pending_.clear();
  return OkStatus();
}

Status Spool::Visit(Reading& reading, Extent extent, const BatchVisitor& visit) {
  RETURN_IF_ERROR(Flush());
  for (ExtentReader reader(*file_, extent); !reader.at_end();) {
    ASSIGN_OR_RETURN(const std::string_view header, reader.Take(kSpoolHeaderBytes));
    const auto field = [header](std::size_t i) { return LoadFixed64(header.data() + 8 * i); };
    const Commit commit{static_cast<cluster::ShardNumber>(field(0)),
                        field(1),
                        {field(2), static_cast<std::int64_t>(field(3))},
                        field(4) != 0};
    ASSIGN_OR_RETURN(const std::string_view batch, reader.Take(field(5)));
    RETURN_IF_ERROR(ValidateBatch(batch).WithContext(file_->path() + ": "));
    RETURN_IF_ERROR(reading.Step());
    RETURN_IF_ERROR(visit(commit, batch));
  }
  return OkStatus();
}

}  // namespace beachdb::history
