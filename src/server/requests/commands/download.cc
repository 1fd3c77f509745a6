// Implements the commands with which `beach backup create` copies a checkpoint of the server to the
// client's machine. service/session/downloads.h keeps the checkpoints.
#include <algorithm>
#include <string>
#include <vector>

#include "base/try.h"
#include "commands/table.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/session/downloads.h"

namespace beachdb::service {
namespace {

constexpr std::uint64_t kDownloadPieceMax = 1u << 20;  // bytes

Status OpenDownload(Call& call) {
  ASSIGN_OR_RETURN(const std::vector<Downloads::FileSize> files,
                   call.service.downloads->Open(call.pipeline.connection, *call.db()));
  // The time is read after the checkpoint was made, so no write in the checkpoint is later.
  const std::uint64_t time_ms = call.service.clock.WallMicros() / 1000;
  const bool has_key = !call.service.settings.archive_key_file.empty();
  call.reply.Map(has_key ? 3 : 2).Bytes("time-ms").Integer(static_cast<std::int64_t>(time_ms));
  if (has_key) call.reply.Bytes("encrypted-archive").Integer(1);
  call.reply.Bytes("files").Array(2 * files.size());
  for (const Downloads::FileSize& file : files)
    call.reply.Bytes(file.name).Integer(static_cast<std::int64_t>(file.bytes));
  return OkStatus();
}

Status ReadDownloadPiece(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t offset, call.Integer(2));
  ASSIGN_OR_RETURN(const std::int64_t wanted, call.Integer(3));
  if (offset < 0 || wanted < 0)
    return InvalidArgument("the offset and the size must not be negative");
  const std::uint64_t size = std::min(
      {static_cast<std::uint64_t>(wanted), kDownloadPieceMax,
       std::uint64_t{call.service.settings.max_request_size} / 2,
       std::max<std::uint64_t>(call.service.settings.client_memory / 16, Budget::kSmall / 2)});
  ASSIGN_OR_RETURN(std::string* const bytes, call.NewBuffer(size));
  bytes->resize(size);
  ASSIGN_OR_RETURN(const std::size_t got,
                   call.service.downloads->Read(call.pipeline.connection, call.args[1],
                                                static_cast<std::uint64_t>(offset), *bytes));
  return Call::Replied(call.reply.Bytes({bytes->data(), got}));
}

Status ReleaseDownload(Call& call) {
  const bool is_saved = call.Is(1, "saved");
  if (call.args.size() > (is_saved ? 2 : 1)) return SyntaxError();
  const bool was_open = call.service.downloads->End(call.pipeline.connection);
  if (was_open && is_saved)
    call.service.metrics.last_backup = call.service.clock.WallMicros() / 1'000'000;
  return call.ReplyInteger(was_open ? 1 : 0);
}

}  // namespace

std::span<const CommandRow> DownloadCommands() {
  using enum Route;
  // The pieces do not use the pool for maintenance, in which they could wait for a compaction.
  static constexpr CommandRow kCommands[] = {
      {{.name = "beach.download",
        .arity = 1,
        .route = kMaintenance,
        .run = OpenDownload,
        .flags = kAdmin | kCopiesData},
       {.summary = "Opens a checkpoint that this connection can read, and lists its files.",
        .cost = "O(f) for f files, and O(b) for b bytes in the memtable"}},
      {{.name = "beach.piece",
        .arity = 4,
        .route = kScan,
        .run = ReadDownloadPiece,
        .flags = kAdmin | kThisNode},
       {.syntax = "name offset size",
        .summary = "Reads up to 1 MiB of a file of this connection's download.",
        .cost = "O(size)"}},
      {{.name = "beach.release",
        .arity = -1,
        .route = kScan,
        .run = ReleaseDownload,
        .flags = kAdmin | kThisNode},
       {.syntax = "[SAVED]", .summary = "Ends this connection's download.", .cost = "O(1)"}},
  };
  return kCommands;
}

}  // namespace beachdb::service
