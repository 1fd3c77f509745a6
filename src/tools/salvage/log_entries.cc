#include "tools/salvage/log_entries.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "format/file_names.h"
#include "kv/batch_format.h"
#include "kv/internal_key.h"
#include "recovery/checked_logs.h"
#include "wal/log_reader.h"

namespace beachdb::tools {
namespace {

void AddBatch(Seqno seqno, std::string_view batch, LogContents& contents) {
  BatchReader reader(batch);
  for (BatchOp op; reader.Next(op); ++seqno) {
    switch (op.kind) {
      case Kind::kDelete:
      case Kind::kPut:
      case Kind::kPutExpiring:
      case Kind::kPutExpiringMs:
      case Kind::kPutMarked:
        contents.entries.push_back(
            {std::string(op.key), PackTrailer(seqno, op.kind), std::string(op.value)});
        break;
      case Kind::kDeleteRange:
        contents.ranges.push_back({std::string(op.key), std::string(op.value), seqno});
        break;
      case Kind::kGuard:
        break;
    }
  }
}

// Reads the WAL files in order. The reader skips corrupt parts, and lists each of them as lost data
// in the salvage report.
class TolerantReader {
 public:
  TolerantReader(FileSystem& fs, const SalvageSource& source, SalvageReport& report)
      : fs_(fs), source_(source), report_(report), next_(source.last_seqno + 1) {}

  LogContents Run() {
    for (const std::uint64_t number : source_.logs) {
      name_ = LogName(number);
      const std::string path = JoinPath(source_.directory, name_);
      auto log = LogReader::Open(fs_, path, {source_.identity, number});
      if (!log.ok()) {
        OpenHole(0, SizeOf(path), log.error().message());
        continue;
      }
      Read(**log, number);
    }
    if (source_.state.required_logs != nullptr) AddRequiredLosses(*source_.state.required_logs);
    CloseHole();
    return std::move(contents_);
  }

 private:
  // Reports the losses that only the MANIFEST reveals, because no later record follows them.
  void AddRequiredLosses(const RequiredLogs& required) {
    for (const UsedLog& log : required.used) {
      if (log.number < source_.state.log_number) continue;
      name_ = LogName(log.number);
      const Status intact = CheckUsedLog(fs_, source_.directory, source_.identity, log,
                                         log.number == last_log_ ? last_end_ : kLogDataStart);
      const bool is_reported =
          (hole_ && hole_->file == name_) ||
          std::ranges::find(report_.losses, name_, &Loss::file) != report_.losses.end();
      if (!intact.ok() && !is_reported) OpenHole(0, log.size, intact.error().message());
    }
    if (next_ > required.durable_seqno) return;
    if (!hole_) {
      const std::uint64_t size = SizeOf(JoinPath(source_.directory, name_));
      OpenHole(name_ == LogName(last_log_) ? last_end_ : 0, size, "the WAL ends too early");
    }
    hole_->entries = required.durable_seqno - next_ + 1;
    hole_->reason += fmt::format("; the MANIFEST says that seqnos {} to {} were on stable storage",
                                 next_, required.durable_seqno);
  }

  void Read(LogReader& log, std::uint64_t number) {
    bool any = false;
    bool more = true;
    while (more) {
      const std::uint64_t at = log.offset();
      LogRecord record;
      const auto found = log.Next(record);
      const Status valid = found.ok() && *found ? ValidateBatch(record.batch) : OkStatus();
      if (found.ok() && *found && valid.ok()) {
        Take(record);
        any = true;
        last_log_ = number;
        last_end_ = log.offset();
        continue;
      }
      const bool stopped = found.ok() && !*found;
      const std::string bad =
          stopped       ? log.stop().message
          : !found.ok() ? found.error().message()
                        : fmt::format("{}: offset {}: {}", log.path(), at, valid.error().message());
      const auto next = log.SeekValid(at + kRecordAlignment);
      more = next.ok() && *next;
      if (stopped && !more && IsCleanEnd(log.stop().fault)) break;
      std::uint64_t end = SizeOf(log.path());
      if (more) {
        end = log.offset();
      } else if (stopped) {
        end = std::min(end, at + RecordSize(log.stop().header.length));
      }
      OpenHole(at, end, bad);
    }
    if (!any && !log.header().ok() && !log.header_is_zeros()) {
      OpenHole(0, SizeOf(log.path()), log.header().error().message());
    }
    if (any && !log.header().ok()) {
      report_.notes.push_back(
          fmt::format("{}; its records are right, and used", log.header().error().message()));
    }
  }

  // Collects the entries of one WAL record. If the record's first sequence number is higher than
  // expected, some earlier records were lost, and the method adds that loss to the report.
  void Take(const LogRecord& record) {
    const bool gap = source_.has_manifest ? record.first_seqno > next_
                                          : positioned_ && record.first_seqno > next_ && hole_;
    if (gap && !hole_) {
      OpenHole(0, record.offset,
               fmt::format("seqnos {} to {} are in no log that is there", next_,
                           record.first_seqno - 1));
    }
    if (hole_ && gap) hole_->entries = record.first_seqno - next_;
    // Some bytes before this record were unreadable, but no sequence number is missing. An earlier
    // recovery must have discarded those bytes already, so do not report them as lost.
    if (hole_ && !gap && positioned_) hole_.reset();
    CloseHole();
    AddBatch(record.first_seqno, record.batch, contents_);
    next_ = record.next_seqno();
    positioned_ = true;
  }

  // Records that the bytes [begin, end) of the current WAL file are unreadable. If the preceding
  // bytes were unreadable too, the two ranges are combined. The number of lost entries is known
  // only once the next valid record is read.
  void OpenHole(std::uint64_t begin, std::uint64_t end, std::string reason) {
    if (hole_ && hole_->file == name_) {
      hole_->end = end;
      return;
    }
    CloseHole();
    hole_ = Loss{.file = name_,
                 .begin = begin,
                 .end = end,
                 .reason = std::move(reason),
                 .from = {},
                 .to = {},
                 .entries = {}};
  }
  void CloseHole() {
    if (!hole_) return;
    if (!hole_->entries) hole_->reason += "; nothing tells how much was lost there, if anything";
    report_.losses.push_back(*std::move(hole_));
    hole_.reset();
  }

  std::uint64_t SizeOf(const std::string& path) const {
    const auto size = fs_.FileSize(path);
    return size.ok() ? *size : 0;
  }

  FileSystem& fs_;
  const SalvageSource& source_;
  SalvageReport& report_;
  LogContents contents_;
  std::string name_;          // the name of the current WAL file
  std::optional<Loss> hole_;  // the unreadable bytes since the last valid record, if any
  Seqno next_;                // the sequence number at which the next record should start
  // The file of the last valid record, and the offset after that record.
  std::uint64_t last_log_ = 0;
  std::uint64_t last_end_ = 0;
  bool positioned_ = false;  // true once a valid WAL record has been read
};

// Reads the WAL files with the engine's ordinary crash recovery code. Returns nullopt if there is
// no MANIFEST, or if that code finds corruption.
std::optional<LogContents> ReadByTheRules(FileSystem& fs, const SalvageSource& source,
                                          SalvageReport& report) {
  if (!source.has_manifest) return std::nullopt;
  LogContents contents;
  const Logger silent([](LogLevel, std::string_view) {});
  const auto read =
      RecoverCheckedLogs(fs, source.directory, source.identity, source.state, source.logs, silent,
                         [&](Seqno first, std::uint64_t, std::string_view batch) {
                           AddBatch(first, batch, contents);
                           return OkStatus();
                         });
  if (!read.ok()) return std::nullopt;
  if (read->torn) {
    report.notes.push_back(fmt::format(
        "{} was cut at offset {}, as recovery does: {}; nobody was promised what stood there",
        read->torn->file, read->torn->offset, read->torn->reason));
  }
  return contents;
}

}  // namespace

LogContents ReadLogs(FileSystem& fs, const SalvageSource& source, SalvageReport& report) {
  report.logs = source.logs.size();
  auto read = ReadByTheRules(fs, source, report);
  LogContents contents = read ? *std::move(read) : TolerantReader(fs, source, report).Run();
  std::vector<LogEntry>& entries = contents.entries;
  report.entries += entries.size();
  // Reverse the entries before the stable sort. If two entries have the same key and sequence
  // number, the entry that was read later then comes first.
  std::reverse(entries.begin(), entries.end());
  std::stable_sort(entries.begin(), entries.end(), [](const LogEntry& a, const LogEntry& b) {
    const int order = a.key.compare(b.key);
    return order != 0 ? order < 0 : TrailerSeqno(a.trailer) > TrailerSeqno(b.trailer);
  });
  return contents;
}

}  // namespace beachdb::tools
