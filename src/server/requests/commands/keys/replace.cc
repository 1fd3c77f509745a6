// Implements the commands with which `beach backup recover` replaces a key of any type and size,
// provided that it has not changed. See docs/internals/formats/collections.md.
//
// A large value arrives in parts, and grows under a hidden key with a TTL, its stage. The name of a
// stage includes the number of its parts, so a part that is repeated or out of order finds nothing
// to extend. BEACH.REPLACE carries the last part, and moves the body to the client's key.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/hash.h"
#include "base/try.h"
#include "commands/destination.h"
#include "commands/strings/string_reader.h"
#include "commands/table.h"
#include "server_base/recovery_note.h"
#include "service/call.h"
#include "service/errors.h"
#include "types/string/chunk_editor.h"
#include "types/transfer/contents.h"

namespace beachdb::service {
namespace {

Result<std::uint64_t> UnsignedArgument(const Call& call, std::size_t i) {
  ASSIGN_OR_RETURN(const std::int64_t number, call.Integer(i));
  if (number < 0) return InvalidArgument("value is out of range, must not be negative");
  return static_cast<std::uint64_t>(number);
}

// ---- comparing ----------------------------------------------------------------------------------

// Returns the digest of the command's key, or nullopt if reading it would delay other clients.
Result<std::optional<types::Digest>> DigestOfSmallKey(Call& call, Found value) {
  constexpr std::uint64_t kRowsMax = 4096;
  constexpr std::uint64_t kBytesMax = 1u << 20;
  if (value && value->size() > kBytesMax) return std::optional<types::Digest>();
  if (value && value->size() != value->bytes.size()) {
    ASSIGN_OR_RETURN(value, call.Find(call.args[1]));
  }
  if (!value) return std::optional(types::Digest());
  // The only row of a document would be read before it could be counted.
  if (value->is_metadata && types::TypeOfMetadata(value->bytes) == types::Type::kJson) {
    ASSIGN_OR_RETURN(const types::Metadata metadata, types::DecodeMetadata(value->bytes));
    if (metadata.count > kBytesMax) return std::optional<types::Digest>();
  }
  ASSIGN_OR_RETURN(const types::Contents all,
                   types::ContentsOf(call.records(), RecordOf(call.args[1], *value)));
  std::uint64_t rows = 0;
  std::uint64_t bytes = 0;
  const auto is_small = [&] { return rows <= kRowsMax && bytes <= kBytesMax; };
  const auto visit_first_rows = [&](const types::RowVisitor& visit) {
    return all.visit([&](types::Row row) -> Result<bool> {
      ++rows;
      for (const std::string_view text : row) bytes += text.size();
      RETURN_IF_ERROR(call.Spend(kEntryWork));
      if (!is_small() || call.HasExpired(types::ExpiryOfRow(all.type, row))) return is_small();
      return visit(row);
    });
  };
  ASSIGN_OR_RETURN(types::Digest digest,
                   types::DigestOf({all.type, all.expires_at_ms, visit_first_rows}));
  return is_small() ? std::optional(std::move(digest)) : std::nullopt;
}

Status ReplyDigest(Call& call) {
  ASSIGN_OR_RETURN(const Found value, call.Inspect(1));
  const bool is_collection = value && !types::IsString(RecordOf(call.args[1], *value));
  ASSIGN_OR_RETURN(const std::optional<types::Digest> digest, DigestOfSmallKey(call, value));
  call.reply.Array(3);
  if (digest) {
    call.reply.Bytes(digest->text).Integer(digest->last_expiry_ms);
  } else {
    call.reply.Bytes(is_collection ? "large-collection" : "large-string");
    call.reply.Integer(value->expires_at_ms);
  }
  return call.ReplyInteger(call.now_ms());
}

// Returns whether the condition of BEACH.REPLACE holds.
Result<bool> MayReplace(Call& call) {
  if (call.Is(2, "watched")) {
    // A client library that has reconnected sends the transaction without its watch.
    const Command* const exec =
        call.index() > 0 ? &call.pipeline.commands()[call.index() - 1] : nullptr;
    if (exec != nullptr && exec->members == 1 && exec->watch != nullptr) return true;
    return TryAgain("WATCHED needs WATCH, followed by a transaction with only this command");
  }
  ASSIGN_OR_RETURN(const Found value, call.Inspect(1));
  ASSIGN_OR_RETURN(const std::optional<types::Digest> digest, DigestOfSmallKey(call, value));
  return digest && digest->text == call.args[2];
}

// ---- writing ------------------------------------------------------------------------------------

// The last four arguments of BEACH.STAGE and BEACH.REPLACE.
class ValuePart {
 public:
  static Result<ValuePart> Parse(Call& call) {
    const std::size_t i = call.args.size() - 4;
    ValuePart part(call);
    ASSIGN_OR_RETURN(part.token_, UnsignedArgument(call, i));
    ASSIGN_OR_RETURN(part.chunk_.part, UnsignedArgument(call, i + 1));
    const std::optional<types::Type> type =
        call.args[i + 2] == "string" ? types::Type::kString : types::TypeNamed(call.args[i + 2]);
    if (!type)
      return InvalidArgument(
          "expected the type string, hash, list, set, zset, stream, ReJSON-RL or MBbloom--");
    part.chunk_.type = *type;
    part.chunk_.rows = call.args[i + 3];
    if (*type == types::Type::kString) return part;
    constexpr std::uint64_t kWorkPerByte = 16;  // A row can be as small as two bytes.
    const std::size_t bytes = part.chunk_.rows.size();
    RETURN_IF_ERROR(call.Spend(std::min<std::uint64_t>(bytes, 1u << 20) * kWorkPerByte + bytes));
    RETURN_IF_ERROR(part.chunk_.CheckRows());
    RETURN_IF_ERROR(call.CheckValueSize(part.chunk_.DocumentText().size()));
    return part;
  }

  types::Type type() const { return chunk_.type; }
  bool is_whole_string() const { return chunk_.type == types::Type::kString && chunk_.part == 0; }
  std::string StageBefore() const { return StageWith(chunk_.part); }
  std::string StageAfter() const { return StageWith(chunk_.part + 1); }
  // Returns whether all earlier parts are staged.
  Result<bool> IsNext() const {
    if (chunk_.part == 0) return true;
    ASSIGN_OR_RETURN(const Found stage, call_->Find(StageBefore()));
    return stage.has_value();
  }

  // Stores the earlier parts and this one under `key`. REQUIRES: IsNext has returned true.
  Status StoreAs(std::string_view key, std::uint64_t expires_at_ms, types::TtlHold hold) const {
    const std::string stage = StageBefore();
    ASSIGN_OR_RETURN(const Found earlier, chunk_.part == 0 ? Found() : call_->Find(stage));
    ASSIGN_OR_RETURN(types::Collection value,
                     call_->Open(earlier ? stage : key, earlier, chunk_.type));
    value.expires_at_ms = expires_at_ms;
    if (earlier) RETURN_IF_ERROR(value.MoveTo(key));
    if (chunk_.type != types::Type::kString) return types::AddChunk(std::move(value), chunk_, hold);
    return AppendToString(value);
  }

 private:
  explicit ValuePart(Call& call) : call_(&call) {}

  // The name depends on the key, so the right to write one key gives no access to other stages.
  std::string StageWith(std::uint64_t parts) const {
    return fmt::format("{}{:x}:{:x}:{}", types::kStagePrefix, token_, Hash64(call_->args[1]),
                       parts);
  }
  Status AppendToString(const types::Collection& string) const {
    if (chunk_.rows.empty()) return InvalidArgument("a part of a string must not be empty");
    RETURN_IF_ERROR(call_->CheckValueSize(string.metadata.count + chunk_.rows.size()));
    const std::string metadata = types::EncodeMetadata(string.metadata);
    const types::Record stored{string.name(), metadata, string.expires_at_ms, /*is_metadata=*/true};
    ASSIGN_OR_RETURN(types::ChunkEditor editor,
                     string.has_body() ? types::ChunkEditor::Open(string.records(), stored)
                                       : types::ChunkEditor::Create(string.records(), stored.key,
                                                                    stored.expires_at_ms));
    RETURN_IF_ERROR(editor.Write(editor.size(), chunk_.rows));
    return editor.Save();
  }

  Call* call_;
  std::uint64_t token_ = 0;
  types::Chunk chunk_;
};

Status StagePart(Call& call) {
  constexpr std::uint64_t kLifetimeMs = 600'000;
  ASSIGN_OR_RETURN(const ValuePart part, ValuePart::Parse(call));
  const std::string stage = part.StageAfter();
  ASSIGN_OR_RETURN(const Found repeated, call.Find(stage));
  if (repeated) return call.ReplyInteger(1);
  ASSIGN_OR_RETURN(const bool is_next, part.IsNext());
  if (!is_next) return call.ReplyInteger(-1);
  call.reply.Integer(1);
  return part.StoreAs(stage, static_cast<std::uint64_t>(call.now_ms()) + kLifetimeMs,
                      types::TtlHold::kHold);
}

Status ReplaceKey(Call& call) {
  const std::string_view key = call.args[1];
  if (call.args.size() != 3 && call.args.size() != 8) return SyntaxError();
  std::uint64_t expires_at_ms = 0;
  std::optional<ValuePart> last;
  if (call.args.size() == 8) {
    ASSIGN_OR_RETURN(expires_at_ms, UnsignedArgument(call, 3));
    ASSIGN_OR_RETURN(last, ValuePart::Parse(call));
    ASSIGN_OR_RETURN(const bool is_next, last->IsNext());
    if (!is_next) return call.ReplyInteger(-1);
  }
  ASSIGN_OR_RETURN(const bool may_replace, MayReplace(call));
  if (!may_replace) {
    // A recovery announces itself in the archive before it writes anything.
    if (call.Is(2, "announce")) RETURN_IF_ERROR(call.Delete(RecoveryNoteKey(key)));
    return call.ReplyInteger(0);
  }

  call.reply.Integer(1);
  const bool deletes = !last || call.HasExpired(expires_at_ms);
  ASSIGN_OR_RETURN(const Found old, call.Inspect(1));
  RETURN_IF_ERROR(ClearDestination(call, key, old, last ? last->type() : types::Type::kString,
                                   deletes ? 0 : 1));
  if (!deletes) {
    RETURN_IF_ERROR(last->is_whole_string()
                        ? call.Put(key, {call.args.back(), expires_at_ms})
                        : last->StoreAs(key, expires_at_ms, types::TtlHold::kRelease));
    RETURN_IF_ERROR(call.Notify(kGenericEvent, "restore", key));
  }
  return call.Delete(RecoveryNoteKey(key));
}

// ---- the state of the archive -------------------------------------------------------------------

// The command takes the route of a write, because only the shard's leader knows the exact values.
Status ReplyArchived(Call& call) {
  ASSIGN_OR_RETURN(const std::uint64_t slot, UnsignedArgument(call, 1));
  if (slot >= cluster::kSlots) return InvalidArgument("expected a slot from 0 to 16383");
  const Shard& shard = call.shard();
  if (shard.archive == nullptr) return Call::Replied(call.reply.Null());
  const ArchiveStatus status = shard.archive->status();
  call.reply.Array(4).Integer(shard.layout ? shard.number : cluster::kRootShard);
  call.reply.Bytes(fmt::format("{:016x}", status.timeline)).Integer(status.position);
  return Call::Replied(call.reply.Integer(status.oldest_unarchived_ms));
}

}  // namespace

std::span<const CommandRow> ReplaceCommands() {
  using enum Route;
  static constexpr CommandRow kCommands[] = {
      {{.name = "beach.digest",
        .arity = 2,
        .route = kRead,
        .keys = kOneKey,
        .run = ReplyDigest,
        .flags = kNoTouch | kReadsBodies},
       {.syntax = "key",
        .summary = "Returns a digest of a key's value and TTLs.",
        .cost = "O(1), for at most 4,096 elements or 1 MiB",
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "beach.stage",
        .arity = 6,
        .route = kWrite,
        .keys = kOneKey,
        .run = StagePart,
        .flags = kBlind | kNotInScripts},
       {.syntax = "key token part type bytes",
        .summary = "Stores a hidden part of a value for BEACH.REPLACE.",
        .cost = "O(n log m) for n elements in the part and m in the value",
        .flags = kDocWrites,
        .key_flags = kReplacesValue}},
      {{.name = "beach.replace",
        .arity = -3,
        .route = kWrite,
        .keys = kOneKey,
        .run = ReplaceKey,
        .flags = kNotInScripts},
       {.syntax = "key digest|WATCHED [unix-time-milliseconds token part type bytes]",
        .summary = "Replaces or deletes a key of any type if it is unchanged.",
        .cost = "O(n log m) for n elements in the last part and m in the value",
        .flags = kDocWrites,
        .key_flags = kExchangesValue}},
      {{.name = "beach.archived",
        .arity = 2,
        .route = kWrite,
        .run = ReplyArchived,
        .flags = kOnlyReads | kNotInScripts},
       {.syntax = "slot",
        .summary = "Reports how far the archive has the writes of a slot.",
        .cost = "O(1)"}},
  };
  return kCommands;
}

}  // namespace beachdb::service
