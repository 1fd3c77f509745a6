#include "commands/transfer.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "base/try.h"
#include "commands/hashes/hash_steps.h"
#include "rdb_keys/stored_libraries.h"
#include "service/errors.h"
#include "service/session/cursors.h"
#include "types/body_keys.h"
#include "types/metadata.h"
#include "types/transfer/chunk.h"

namespace beachdb::service {
namespace {

// Replies with alternating keys and values of the body `id`, within the range in the arguments.
Status ReplyBodyRecords(Call& call, const OpenScans::Scan& scan, std::uint64_t id) {
  constexpr std::size_t kBytesMax = 1u << 20;
  constexpr std::int64_t kRecordsMax = 1024;
  ASSIGN_OR_RETURN(const std::int64_t limit, call.Integer(5));
  if (limit < 1) return InvalidArgument("the page size must be at least 1");
  KeyRange range{types::BodyKey(id), types::BodyKey(id + 1)};
  range.NarrowTo({std::string(call.args[3]), std::string(call.args[4])});
  if (id == 0 || range.from >= range.to) return Call::Replied(call.reply.Array(0));
  const std::size_t mark = call.reply.mark();
  const std::size_t enough =
      mark + std::min<std::size_t>(kBytesMax, call.service.settings.max_request_size / 4);
  std::int64_t count = 0;
  Iterator at =
      scan.db->NewIterator(ScanOptions{&scan.state, /*fill_cache=*/false, range.from, range.to});
  for (at.SeekToFirst(); at.Valid(); at.Next()) {
    call.reply.Bytes(at.key()).Bytes(at.value());
    if (++count == std::min(limit, kRecordsMax) || call.reply.mark() >= enough) break;
  }
  RETURN_IF_ERROR(at.status());
  call.reply.EncloseSince(mark, 2 * count);
  return OkStatus();
}

Status ReplyStoredRecords(Call& call, const OpenScans::Scan& scan) {
  RETURN_IF_ERROR(call.user().Check(Right::kRead, call.args[2]));
  RETURN_IF_ERROR(CheckKey(scan.database, call.args[2]));
  const std::string key = StoredKey(scan.database, call.args[2]);
  KeyLookup lookup{key};
  scan.db->LookupKeys({&lookup, 1}, {.snapshot = &scan.state});
  RETURN_IF_ERROR(lookup.status);
  if (!lookup.value || !lookup.marked()) return Call::Replied(call.reply.Null());
  if (call.args.size() == 3) return Call::Replied(call.reply.Bytes(lookup.value->view()));
  ASSIGN_OR_RETURN(const types::Metadata metadata, types::DecodeMetadata(lookup.value->view()));
  // A null and an empty array look alike to the client library, so the page is nested.
  call.reply.Array(1);
  return ReplyBodyRecords(call, scan, metadata.id);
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

}  // namespace

Status ReadStored(Call& call) {
  if (call.args.size() == 2 && call.Is(1, "scripts")) return ReplyWhetherScriptsAreStored(call);
  if (call.args.size() != 3 && call.args.size() != 6) return SyntaxError();
  ASSIGN_OR_RETURN(const std::int64_t number, call.Integer(1));
  std::unique_ptr<OpenScans::Scan> scan = call.pipeline.scans->TakeOut(number);
  if (scan == nullptr)
    return InvalidArgument(
        "no such scan: it has finished, failed or been idle for longer than scan-timeout");
  Status replied = ReplyStoredRecords(call, *scan);
  scan->used = call.service.clock.MonotonicNanos();
  call.pipeline.scans->PutBack(number, std::move(scan));
  return replied;
}

Status ImportChunk(Call& call) {
  constexpr std::uint64_t kWorkPerByte = 16;  // A row can be as small as two bytes.
  ASSIGN_OR_RETURN(const std::int64_t expires_at_ms, call.Integer(2));
  if (expires_at_ms < 0) return InvalidArgument("the expiry time must not be negative");
  const std::size_t bytes = call.args[3].size();
  RETURN_IF_ERROR(call.Spend(std::min<std::uint64_t>(bytes, 1u << 20) * kWorkPerByte + bytes));
  ASSIGN_OR_RETURN(const types::Chunk chunk, types::Chunk::Decode(call.args[3]));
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
