#include "commands/transfer.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "base/try.h"
#include "commands/collections.h"
#include "commands/hashes/hash_steps.h"
#include "rdb_keys/open_jobs.h"
#include "rdb_keys/stored_libraries.h"
#include "service/errors.h"
#include "service/scan_arguments.h"
#include "service/session/cursors.h"
#include "service/sharded/ownership.h"
#include "types/body_keys.h"
#include "types/metadata.h"
#include "types/receipt.h"
#include "types/snapshot_records.h"
#include "types/transfer/chunk.h"

namespace beachdb::service {
namespace {

// Replies with alternating keys and values of the body `id`, given `from to count`.
Status ReplyBodyRecords(Call& call, const StoredSource& source, std::uint64_t id, Arguments page) {
  constexpr std::int64_t kRecordsMax = 1024;
  ASSIGN_OR_RETURN(const std::int64_t limit, ParsePageSize(page[2]));
  KeyRange range{types::BodyKey(id), types::BodyKey(id + 1)};
  range.NarrowTo({std::string(page[0]), std::string(page[1])});
  if (id == 0 || range.from >= range.to) return Call::Replied(call.reply.Array(0));
  const std::size_t mark = call.reply.mark();
  const std::size_t enough = mark + OpenScans::PageBytesMax(call.service.settings);
  std::int64_t count = 0;
  Iterator at =
      source.db.NewIterator(ScanOptions{&source.state, /*fill_cache=*/false, range.from, range.to});
  for (at.SeekToFirst(); at.Valid(); at.Next()) {
    call.reply.Bytes(at.key()).Bytes(at.value());
    if (++count == std::min(limit, kRecordsMax) || call.reply.mark() >= enough) break;
  }
  RETURN_IF_ERROR(at.status());
  call.reply.EncloseSince(mark, 2 * count);
  return OkStatus();
}

// Replies to `RECEIPTS part from` with alternating numbers and queues, and then the number at which
// the next page starts, or 0. A server or a shard has only the part 0.
Status ReplyPageOfReceipts(Call& call, const StoredSource& source, std::size_t i) {
  constexpr std::uint64_t kWorkPerQueueByte = 32;  // This bounds the size of the reply.
  if (!call.Is(i, "receipts")) return SyntaxError();
  ASSIGN_OR_RETURN(const std::uint64_t part, IntegerAtLeast(call, i + 1, 0, "invalid part"));
  ASSIGN_OR_RETURN(const std::uint64_t from,
                   IntegerAtLeast(call, i + 2, 1, "invalid receipt number"));
  if (part != 0) return Call::Replied(call.reply.Null());
  const std::size_t mark = call.reply.Array(1).mark();
  std::size_t listed = 0;
  std::uint64_t work = 0, next = 0;
  const auto visit = [&](std::uint64_t number, std::string_view queue, std::size_t bytes) {
    if (work >= kSliceWork) {
      next = number;
      return false;
    }
    work += kEntryWork + bytes + kWorkPerQueueByte * queue.size();
    if (!call.shard().Owns(queue) || !call.user().Check(Right::kRead, ClientKey(queue)).ok())
      return true;
    call.reply.Integer(static_cast<std::int64_t>(number)).Bytes(ClientKey(queue));
    ++listed;
    return true;
  };
  types::SnapshotRecords records(source.db, source.state);
  RETURN_IF_ERROR(rdb_keys::VisitReceipts(
      records,
      {types::ReceiptKey(source.database, from), types::ReceiptKey(source.database + 1, 0)},
      visit));
  call.reply.Integer(static_cast<std::int64_t>(next)).EncloseSince(mark, 2 * listed + 1);
  return OkStatus();
}

// Replies with the encoded receipt whose number is argument i, or null if `queue` has no such one.
Status ReplyStoredReceipt(Call& call, const StoredSource& source, std::string_view queue,
                          std::size_t i) {
  ASSIGN_OR_RETURN(const std::uint64_t number,
                   IntegerAtLeast(call, i, 1, "invalid receipt number"));
  std::string bytes;
  ASSIGN_OR_RETURN(const bool exists, types::SnapshotRecords(source.db, source.state)
                                          .Get(types::ReceiptKey(source.database, number), bytes));
  if (!exists) return Call::Replied(call.reply.Null());
  ASSIGN_OR_RETURN(const types::Receipt receipt, types::DecodeReceipt(bytes));
  return Call::Replied(receipt.queue == queue ? call.reply.Bytes(bytes) : call.reply.Null());
}

Status ReplyWhetherScriptsAreStored(Call& call) {
  for (const std::string_view prefix :
       {std::string_view("\xff\xffst"), rdb_keys::kLibraryTextPrefix}) {
    const KeyRange texts = KeyRange::OfPrefix(prefix);
    Iterator at =
        call.db()->NewIterator({.fill_cache = false, .lower = texts.from, .upper = texts.to});
    at.SkipValues();
    at.SeekToFirst();
    RETURN_IF_ERROR(at.status());
    if (at.Valid()) return call.ReplyInteger(1);
  }
  return call.ReplyInteger(0);
}

Status ReplyNumberOfReceipts(Call& call) {
  std::int64_t count = 0;
  RETURN_IF_ERROR(
      call.records().Scan(types::ReceiptKey(0, 0), types::kReceiptsEnd, ScanOrder::kForward,
                          [&](const types::Record& receipt) {
                            if (!IsForeignReceipt(call.shard(), receipt.key, receipt.value))
                              ++count;
                            return true;
                          }));
  return call.ReplyInteger(count);
}

// The libraries are a part of every RDB file, so they need the same right as SYNC.
Status ReplyLibraryTexts(Call& call) {
  RETURN_IF_ERROR(call.user().Check(Right::kRead, ""));
  types::SnapshotRecords records(*call.db());
  const std::size_t mark = call.reply.mark();
  std::size_t count = 0;
  RETURN_IF_ERROR(rdb_keys::VisitLibraries(records, [&](std::string_view text) {
    ++count;
    return Call::Replied(call.reply.Bytes(text));
  }));
  call.reply.EncloseSince(mark, count);
  return OkStatus();
}

}  // namespace

Status ReplyStoredRecords(Call& call, const StoredSource& source, std::size_t i) {
  if (call.args.size() == i + 3) return ReplyPageOfReceipts(call, source, i);
  RETURN_IF_ERROR(call.user().Check(Right::kRead, call.args[i]));
  RETURN_IF_ERROR(CheckKey(source.database, call.args[i]));
  const std::string key = StoredKey(source.database, call.args[i]);
  if (call.args.size() == i + 2) return ReplyStoredReceipt(call, source, key, i + 1);
  KeyLookup lookup{key};
  source.db.LookupKeys({&lookup, 1}, {.snapshot = &source.state});
  RETURN_IF_ERROR(lookup.status);
  if (!lookup.value || !lookup.marked() || !call.shard().Owns(key))
    return Call::Replied(call.reply.Null());
  if (call.args.size() == i + 1) return Call::Replied(call.reply.Bytes(lookup.value->view()));
  ASSIGN_OR_RETURN(const types::Metadata metadata, types::DecodeMetadata(lookup.value->view()));
  // A null and an empty array look alike to the client library, so the page is nested.
  call.reply.Array(1);
  return ReplyBodyRecords(call, source, metadata.id, call.args.subspan(i + 1));
}

Status ReadStored(Call& call) {
  if (call.args.size() == 2 && call.Is(1, "scripts")) return ReplyWhetherScriptsAreStored(call);
  if (call.args.size() == 2 && call.Is(1, "libraries")) return ReplyLibraryTexts(call);
  if (call.args.size() == 2 && call.Is(1, "receipts")) return ReplyNumberOfReceipts(call);
  if (call.args.size() < 3 || call.args.size() > 6) return SyntaxError();
  ASSIGN_OR_RETURN(const std::int64_t number, call.Integer(1));
  std::unique_ptr<OpenScans::Scan> scan = call.pipeline.client.scans->TakeOut(number);
  if (scan == nullptr) return NoSuchScan();
  Status replied = ReplyStoredRecords(call, {*scan->db, *scan->state, scan->database}, 2);
  scan->used = call.service.clock.MonotonicNanos();
  call.pipeline.client.scans->PutBack(number, std::move(scan));
  return replied;
}

Status ImportChunk(Call& call) {
  constexpr std::uint64_t kWorkPerByte = 16;  // A row can be as small as two bytes.
  ASSIGN_OR_RETURN(const std::int64_t expires_at_ms, call.Integer(2));
  if (expires_at_ms < 0) return InvalidArgument("the expiry time must not be negative");
  const std::size_t bytes = call.args[3].size();
  RETURN_IF_ERROR(call.Spend(std::min<std::uint64_t>(bytes, 1u << 20) * kWorkPerByte + bytes));
  ASSIGN_OR_RETURN(const types::Chunk chunk, types::Chunk::Decode(call.args[3]));
  RETURN_IF_ERROR(call.CheckValueSize(chunk.DocumentText().size()));
  if (chunk.part == 0) RETURN_IF_ERROR(call.Remove(1));
  ASSIGN_OR_RETURN(const Found found, chunk.part == 0 ? Found() : call.InspectKey(call.args[1]));
  if (chunk.part != 0 && !found)
    return InvalidArgument("the collection was deleted while it was being loaded: load it again");
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(call.args[1], found, chunk.type));
  collection.expires_at_ms = static_cast<std::uint64_t>(expires_at_ms);
  RETURN_IF_ERROR(types::AddChunk(std::move(collection), chunk, TtlHoldOf(call)));
  RETURN_IF_ERROR(call.Notify(kGenericEvent, "restore", call.args[1]));
  return call.ReplyOk();
}

}  // namespace beachdb::service
