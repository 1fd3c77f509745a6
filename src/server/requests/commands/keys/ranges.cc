// Implements the BEACH.* commands that read, count and delete ordered ranges of keys. Redis has no
// equivalent.
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "base/try.h"
#include "commands/keys/key_scan.h"
#include "commands/keys/pages.h"
#include "commands/strings/string_reader.h"
#include "commands/table.h"
#include "commands/transfer.h"
#include "service/errors.h"
#include "service/scan_arguments.h"
#include "types/snapshot_records.h"

namespace beachdb::service {
namespace {

// Writes a record as its key, its value and the given expiry time. The metadata of a collection is
// not a value, so a collection has a null in that place, and its type as one more element.
void WriteRecord(protocol::Reply& reply, const types::Record& record,
                 std::optional<std::int64_t> expires_at_ms) {
  reply.Array(2 + (expires_at_ms ? 1 : 0) + (record.is_metadata ? 1 : 0)).Bytes(record.key);
  record.is_metadata ? reply.Null() : reply.Bytes(record.value);
  if (expires_at_ms) reply.Integer(*expires_at_ms);
  if (record.is_metadata) reply.Bytes(TypeNameOf(record));
}

// Works like WriteRecord for a record of the scan's snapshot, which may be a string in chunks.
Status WriteScanned(Call& call, const Db& db, const Snapshot& snapshot, const types::Record& record,
                    std::optional<std::int64_t> expires_at_ms) {
  if (!types::IsChunkedString(record)) {
    WriteRecord(call.reply, record, expires_at_ms);
    return OkStatus();
  }
  types::SnapshotRecords records(db, snapshot);
  ASSIGN_OR_RETURN(const types::String string, types::String::Open(records, record));
  if (string.size() > call.service.settings.max_request_size) {
    call.service.metrics.too_large.Add();
    return InvalidArgument("the string '" + EscapeBytes(record.key) + "' has " +
                           FormatBytes(string.size()) +
                           ", which is too much for a reply: raise max-request-size");
  }
  StringReader reader(call);
  ASSIGN_OR_RETURN(const std::string_view bytes, reader.Read(string, 0, string.size()));
  WriteRecord(call.reply, {record.key, bytes}, expires_at_ms);
  return call.Spend(bytes.size());
}

// Implements BEACH.RANGE, which replies with the records of a range, and BEACH.COUNT, which replies
// with their number.
class ReadRange final : public KeyScan {
 public:
  enum class Answer : std::uint8_t { kRecords, kCount };
  ReadRange(Call& call, const RangeQuery& query, Answer answer)
      : KeyScan(call.db(), call.command.database, {query.range}, query.order,
                answer == Answer::kCount ? types::ScanValues::kSkip : types::ScanValues::kRead),
        range_(query.range),
        limit_(query.limit),
        answer_(answer),
        mark_(call.reply.mark()) {}

 private:
  Result<Step> Visit(Call& call, const types::Record& at) override {
    if (answer_ == Answer::kRecords)
      RETURN_IF_ERROR(WriteScanned(call, db(), snapshot(), at, std::nullopt));
    return ++count_ < limit_ ? Step::kNext : Step::kStop;
  }
  Status Finish(Call& call, std::optional<std::string_view> /*next*/) override {
    // Check the permission again, because the users may have been reloaded during the scan.
    RETURN_IF_ERROR(call.user().Check(Right::kRead, range_));
    if (answer_ == Answer::kCount) return call.ReplyInteger(count_);
    call.reply.EncloseSince(mark_, count_);
    return OkStatus();
  }

  const KeyRange range_;
  const std::int64_t limit_;
  const Answer answer_;
  const std::size_t mark_;
  std::int64_t count_ = 0;
};

template <ReadRange::Answer kAnswer>
Status Range(Call& call) {
  ASSIGN_OR_RETURN(const RangeQuery query, ParseRangeQuery(call.args, 1, call.user()));
  return call.RunInSlices(std::make_unique<ReadRange>(call, query, kAnswer));
}

Status DelRange(Call& call) {
  if (call.args.size() != (call.Is(3, "prefix") ? 5 : 3)) return SyntaxError();
  ASSIGN_OR_RETURN(const RangeQuery query, ParseRangeQuery(call.args, 1, call.user()));
  // Reject a range without bounds, so that a script with two unset variables cannot delete the
  // whole database.
  if (query.range.from.empty() && query.range.to.empty())
    return InvalidArgument(
        "a range without bounds cannot be deleted: use FLUSHDB to delete all keys");
  call.reply.Ok();
  return call.DeleteRange(call.command.database, query.range);
}

// Points an open scan at another range of the selected database, and keeps its snapshot.
Status ReuseScan(Call& call, const RangeQuery& query) {
  ASSIGN_OR_RETURN(const std::int64_t number, call.Integer(4));
  std::unique_ptr<OpenScans::Scan> scan = call.pipeline.client.scans->TakeOut(number);
  if (scan == nullptr) return NoSuchScan();
  scan->database = call.command.database;
  scan->rest = query.range;
  scan->order = query.order;
  scan->exhausted = false;
  scan->used = call.service.clock.MonotonicNanos();
  scan->charge.Set(0);
  Status charged = scan->charge.Grow(scan->bytes());
  if (!charged.ok()) {
    call.pipeline.client.scans->Close(number);
    return charged;
  }
  call.pipeline.client.scans->PutBack(number, std::move(scan));
  return call.ReplyInteger(number);
}

Status OpenScan(Call& call) {
  const bool reuses = call.args.size() > 4 && call.Is(3, "reuse");
  std::vector<std::string_view> args(call.args.begin(), call.args.end());
  if (reuses) args.erase(args.begin() + 3, args.begin() + 5);
  ASSIGN_OR_RETURN(const RangeQuery query, ParseRangeQuery(args, 1, call.user()));
  if (query.limit != INT64_MAX) return SyntaxError();
  if (reuses) return ReuseScan(call, query);
  std::unique_ptr<OpenScans::Scan> scan(new OpenScans::Scan{
      call.db(), call.db()->GetSnapshot(), call.command.database, query.range, query.order,
      Charge(call.service.memory, call.pipeline.charge().owner(),
             call.pipeline.charge().owner() != nullptr ? Charge::Kind::kRetained
                                                       : Charge::Kind::kTransient),
      call.service.clock.MonotonicNanos()});
  RETURN_IF_ERROR(scan->charge.Grow(scan->bytes()));
  ASSIGN_OR_RETURN(const std::int64_t number, call.pipeline.client.scans->Add(std::move(scan)));
  return call.ReplyInteger(number);
}

// Replies with one page of an open scan. If the page cannot be delivered, the scan is closed,
// because continuing it would silently skip records.
class ReadPage final : public KeyScan {
 public:
  ReadPage(Call& call, std::int64_t number, std::unique_ptr<OpenScans::Scan> scan,
           std::int64_t limit)
      : KeyScan(scan->db, scan->database, {scan->rest}, scan->order, types::ScanValues::kRead,
                &*scan->state),
        scans_(call.pipeline.client.scans),
        number_(number),
        scan_(std::move(scan)),
        limit_(limit),
        keeps_scan_(call.Is(3, "keep")),
        mark_(call.reply.mark()),
        enough_(mark_ + OpenScans::PageBytesMax(call.service.settings)) {}
  ReadPage(const ReadPage&) = delete;
  ReadPage& operator=(const ReadPage&) = delete;
  ~ReadPage() override {
    if (scan_ != nullptr) scans_->Close(number_);
  }

 private:
  Result<Step> Visit(Call& call, const types::Record& at) override {
    if (count_ == limit_ || call.reply.mark() >= enough_) return Step::kStop;
    RETURN_IF_ERROR(WriteScanned(call, db(), snapshot(), at,
                                 std::min<std::uint64_t>(at.expires_at_ms, INT64_MAX)));
    last_ = at.key;
    ++count_;
    return Step::kNext;
  }
  Status Finish(Call& call, std::optional<std::string_view> next) override {
    scan_->exhausted = !next;
    return EndPage(call);
  }
  // Handles a read error in the middle of a page. If some records were read before the error, it
  // sends them as a shorter page. The client's request for the next page then hits the same error
  // and reports it.
  Status OnReadError(Call& call, const Status& error) override {
    return last_.empty() ? error : EndPage(call);
  }
  void OnPostponed() override { scans_->PutBack(number_, std::move(scan_)); }
  Status EndPage(Call& call) {
    KeyRange& rest = scan_->rest;
    RETURN_IF_ERROR(call.user().Check(Right::kRead, rest));
    call.reply.EncloseSince(mark_, count_);
    if ((count_ == 0 && !keeps_scan_) || call.reply_unwanted()) return OkStatus();
    if (!scan_->exhausted && scan_->order == ScanOrder::kForward) rest.from = last_ + '\0';
    if (!scan_->exhausted && scan_->order == ScanOrder::kReverse) rest.to = last_;
    scan_->charge.Set(scan_->bytes());
    scan_->used = call.service.clock.MonotonicNanos();
    scans_->PutBack(number_, std::move(scan_));
    return OkStatus();
  }

  const std::shared_ptr<OpenScans> scans_;
  const std::int64_t number_;
  std::unique_ptr<OpenScans::Scan> scan_;
  const std::int64_t limit_;
  const bool keeps_scan_;  // An empty page does not close the scan.
  const std::size_t mark_;
  const std::size_t enough_;
  std::int64_t count_ = 0;
  std::string last_;
};

Status NextPage(Call& call) {
  const bool keeps_scan = call.Is(3, "keep");
  if (call.args.size() != (keeps_scan ? 4 : 3)) return SyntaxError();
  ASSIGN_OR_RETURN(const std::int64_t number, call.Integer(1));
  ASSIGN_OR_RETURN(const std::int64_t limit, ParsePageSize(call.args[2]));
  std::unique_ptr<OpenScans::Scan> scan = call.pipeline.client.scans->TakeOut(number);
  if (scan == nullptr) return NoSuchScan();
  const Status allowed = call.user().Check(Right::kRead, scan->rest);
  if (allowed.ok() && !scan->exhausted)
    return call.RunInSlices(std::make_unique<ReadPage>(call, number, std::move(scan), limit));
  if (allowed.ok() && keeps_scan) {
    scan->used = call.service.clock.MonotonicNanos();
    call.pipeline.client.scans->PutBack(number, std::move(scan));
  } else {
    call.pipeline.client.scans->Close(number);
  }
  call.reply.Array(0);
  return allowed;
}

// Replies with one shard's page of a range, whose records are those of BEACH.NEXT.
class ReadShardPage final : public KeyScan {
 public:
  ReadShardPage(const std::shared_ptr<const HeldSnapshot>& held, int database,
                const RangeQuery& query, PageFrame page)
      : KeyScan(held->db, database, {query.range}, query.order, types::ScanValues::kRead,
                &held->state),
        held_(held),
        page_(page) {}

 private:
  Result<Step> Visit(Call& call, const types::Record& at) override {
    if (page_.IsFull(call)) return Step::kStop;
    RETURN_IF_ERROR(WriteScanned(call, db(), snapshot(), at,
                                 std::min<std::uint64_t>(at.expires_at_ms, INT64_MAX)));
    page_.CountKey();
    ++count_;
    return Step::kNext;
  }
  Step PassForeignKey(Call& /*call*/) override {
    return page_.TakeForeignKey() ? Step::kNext : Step::kStop;
  }
  Status Finish(Call& call, std::optional<std::string_view> next) override {
    return page_.Finish(call, count_, next);
  }

  const std::shared_ptr<const HeldSnapshot> held_;
  PageFrame page_;
  std::size_t count_ = 0;
};

Status CloseScan(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t number, call.Integer(1));
  return call.ReplyInteger(call.pipeline.client.scans->Close(number) ? 1 : 0);
}

}  // namespace

Status ReadPageOfRecords(Call& call) {
  if (call.args.size() > 8 && !call.Is(8, "rev")) return SyntaxError();
  ASSIGN_OR_RETURN(const std::uint8_t database, call.Database(5));
  const RangeQuery query{{std::string(call.args[6]), std::string(call.args[7])},
                         call.Is(8, "rev") ? ScanOrder::kReverse : ScanOrder::kForward};
  RETURN_IF_ERROR(call.user().Check(Right::kRead, query.range));
  std::shared_ptr<const HeldSnapshot> held;
  if (call.args[4] == "0") {
    held = std::make_shared<HeldSnapshot>(call.db());
  } else {
    ASSIGN_OR_RETURN(held, HeldSnapshotAt(call, 4));
  }
  ASSIGN_OR_RETURN(const PageFrame page, PageFrame::Begin(call));
  return call.RunInSlices(std::make_unique<ReadShardPage>(held, database, query, page));
}

std::span<const CommandRow> RangeCommands() {
  using enum Route;
  static constexpr CommandRow kCommands[] = {
      {{.name = "beach.range",
        .arity = -3,
        .route = kScan,
        .run = Range<ReadRange::Answer::kRecords>},
       {.syntax = "from to [PREFIX prefix] [REV] [LIMIT count]",
        .summary = "Returns the keys and values of a range from one snapshot.",
        .cost = kRecordsCost,
        .flags = kDocReads}},
      {{.name = "beach.count",
        .arity = -1,
        .route = kScan,
        .run = Range<ReadRange::Answer::kCount>},
       {.syntax = "[from to [PREFIX prefix] [LIMIT count]]",
        .summary = "Counts the keys of a range exactly.",
        .cost = kRecordsCost,
        .flags = kDocReads}},
      {{.name = "beach.delrange", .arity = -3, .route = kWrite, .run = DelRange},
       {.syntax = "from to [PREFIX prefix]",
        .summary = "Deletes a range of keys with one write.",
        .cost = kRangeDeleteCost,
        .flags = kDocWrites | kDocDangerous}},
      {{.name = "beach.open", .arity = -3, .route = kScan, .run = OpenScan},
       {.syntax = "from to [REUSE scan] [PREFIX prefix] [REV]",
        .summary = "Opens a scan of a range on a snapshot.",
        .cost = "O(1)",
        .flags = kDocReads}},
      {{.name = "beach.next",
        .arity = -3,
        .route = kScan,
        .run = NextPage,
        .special = Special::kScanNext},
       {.syntax = "scan count [KEEP]",
        .summary = "Returns the next page of an open scan.",
        .cost = kRecordsCost,
        .flags = kDocReads}},
      {{.name = "beach.close", .arity = 2, .route = kScan, .run = CloseScan},
       {.syntax = "scan", .summary = "Closes an open scan.", .cost = "O(1)", .flags = kDocFast}},
      {{.name = "beach.page",
        .arity = -2,
        .route = kScan,
        .run = ReadPageOfShard,
        .flags = kNotInScripts},
       {.syntax = "form [argument ...]",
        .summary =
            "Reads one shard's part of a scan. Only the nodes of a sharded cluster can send it.",
        .cost = kRecordsCost,
        .flags = kDocReads}},
      {{.name = "beach.stored", .arity = -2, .route = kScan, .run = ReadStored},
       {.syntax = "scan key [from to count] | scan queue number | scan RECEIPTS part from | "
                  "SCRIPTS | LIBRARIES | RECEIPTS",
        .summary = "Returns the stored records of a collection at the snapshot of an open scan.",
        .cost = kRecordsCost,
        .flags = kDocReads}},
      {{.name = "beach.import", .arity = 4, .route = kWrite, .keys = kOneKey, .run = ImportChunk},
       {.syntax = "key unix-time-milliseconds chunk",
        .summary = "Stores one chunk of an exported collection.",
        .cost = "O(n log m) for n elements in the chunk and m in the collection",
        .flags = kDocWrites,
        .key_flags = kReplacesValue}},
  };
  return kCommands;
}

}  // namespace beachdb::service
