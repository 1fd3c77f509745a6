// Implements PFADD, PFCOUNT and PFMERGE on the strings that hyperloglog.h describes.
#include <string>

#include "base/try.h"
#include "commands/bits/hyperloglog.h"
#include "commands/strings/string_reader.h"
#include "commands/table.h"
#include "service/call.h"

namespace beachdb::service {
namespace {

// The cost of decoding, encoding or counting all registers.
constexpr std::uint64_t kAllRegistersWork = HyperLogLog::kRegisters;

Status MergeInto(Call& call, HyperLogLog& sketch, const Found& stored) {
  if (!stored) return OkStatus();
  RETURN_IF_ERROR(call.Spend(kAllRegistersWork));
  return sketch.Merge(stored->bytes);
}

Status StoreSketch(Call& call, Value value) {
  RETURN_IF_ERROR(call.Put(call.args[1], value));
  return call.Notify(kStringEvent, "pfadd", call.args[1]);
}

// Runs PFADD on a dense value. Most elements change no register, so it copies the value only when
// one does.
Status AddElementsToDense(Call& call, const Value& old) {
  std::string changed;
  for (std::size_t i = 2; i < call.args.size(); ++i) {
    const HyperLogLog::Observation observation = HyperLogLog::Observe(call.args[i]);
    if (HyperLogLog::Covers(old.bytes, observation)) continue;
    if (changed.empty()) changed = old.bytes;
    HyperLogLog::AddToDense(changed, observation);
  }
  call.reply.Integer(changed.empty() ? 0 : 1);
  return changed.empty() ? OkStatus() : StoreSketch(call, {changed, old.expires_at_ms});
}

Status PfAdd(Call& call) {
  StringReader reader(call);
  // The size of the value is no work, because a dense one is read only at a few registers.
  ASSIGN_OR_RETURN(const Found stored, call.Get(1));
  ASSIGN_OR_RETURN(const Found old, reader.Resolve(call.args[1], stored));
  if (old) {
    RETURN_IF_ERROR(HyperLogLog::CheckHeader(old->bytes));
    if (HyperLogLog::IsDense(old->bytes)) return AddElementsToDense(call, *old);
  }
  RETURN_IF_ERROR(call.Spend(kAllRegistersWork));
  HyperLogLog sketch;
  if (old) RETURN_IF_ERROR(sketch.Merge(old->bytes));
  bool changed = !old;
  for (std::size_t i = 2; i < call.args.size(); ++i)
    changed = sketch.Add(HyperLogLog::Observe(call.args[i])) || changed;
  call.reply.Integer(changed ? 1 : 0);
  return changed ? StoreSketch(call, {sketch.Encode(), old ? old->expires_at_ms : 0}) : OkStatus();
}

// PFCOUNT is a read, so it uses a count that Redis has cached in the value, but never stores one.
Result<std::int64_t> CountOneSketch(Call& call, const Value& stored) {
  RETURN_IF_ERROR(HyperLogLog::CheckHeader(stored.bytes));
  if (const auto count = HyperLogLog::CachedCount(stored.bytes)) return *count;
  ResultMemo& memo = call.service.cardinalities;
  const ResultMemo::Digest digest = memo.DigestOf(stored.bytes);
  if (const auto count = memo.Find(digest)) return *count;
  HyperLogLog sketch;
  RETURN_IF_ERROR(MergeInto(call, sketch, stored));
  RETURN_IF_ERROR(call.Spend(kAllRegistersWork));
  const std::int64_t count = sketch.Count();
  memo.Remember(digest, count);
  return count;
}

Status PfCount(Call& call) {
  StringReader reader(call);
  if (call.args.size() == 2) {
    ASSIGN_OR_RETURN(const Found stored, reader.Get(1));
    ASSIGN_OR_RETURN(const std::int64_t count, stored ? CountOneSketch(call, *stored) : 0);
    return call.ReplyInteger(count);
  }
  HyperLogLog sketch;
  for (std::size_t i = 1; i < call.args.size(); ++i) {
    ASSIGN_OR_RETURN(const Found stored, reader.Get(i));
    RETURN_IF_ERROR(MergeInto(call, sketch, stored));
  }
  RETURN_IF_ERROR(call.Spend(kAllRegistersWork));
  return call.ReplyInteger(sketch.Count());
}

Status PfMerge(Call& call) {
  StringReader reader(call);
  HyperLogLog sketch;
  std::uint64_t expires_at_ms = 0;
  for (std::size_t i = 1; i < call.args.size(); ++i) {
    ASSIGN_OR_RETURN(const Found stored, reader.Get(i));
    if (i == 1 && stored) expires_at_ms = stored->expires_at_ms;
    RETURN_IF_ERROR(MergeInto(call, sketch, stored));
  }
  RETURN_IF_ERROR(call.Spend(kAllRegistersWork));
  call.reply.Ok();
  return StoreSketch(call, {sketch.Encode(), expires_at_ms});
}

}  // namespace

std::span<const CommandRow> HyperLogLogCommands() {
  using enum Route;
  static constexpr CommandRow kCommands[] = {
      {{.name = "pfadd", .arity = -2, .route = kWrite, .keys = kOneKey, .run = PfAdd},
       {.syntax = "key [element ...]",
        .summary = "Adds elements to a HyperLogLog.",
        .cost = "O(m) for m elements; a change rewrites up to 12 KiB",
        .flags = kFastWrite,
        .key_flags = kInsertsValue}},
      {{.name = "pfcount", .arity = -2, .route = kRead, .keys = kAllKeys, .run = PfCount},
       {.syntax = "key [key ...]",
        .summary = "Estimates the number of distinct elements in the union of HyperLogLogs.",
        .cost = "O(k) for k keys of up to 12 KiB",
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "pfmerge",
        .arity = -2,
        .route = kWrite,
        .keys = kAllKeys,
        .run = PfMerge,
        .flags = kWritesFirstKey},
       {.syntax = "destination [source ...]",
        .summary = "Adds the elements of HyperLogLogs to another one.",
        .cost = "O(k) for k keys of up to 12 KiB",
        .flags = kDocWrites,
        .key_flags = "RW access insert",
        .second_key_flags = kReadsValue}},
  };
  return kCommands;
}

}  // namespace beachdb::service
