// Implements BEACH.CONFIRM and BEACH.RETURN, with which the server ends receipts. Both skip a
// receipt that no longer exists, so each receipt ends once, however often they are repeated.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/collections.h"
#include "commands/table.h"
#include "service/call.h"
#include "types/list/list.h"
#include "types/receipt.h"
#include "types/set/set.h"
#include "types/sorted_set/sorted_set.h"

namespace beachdb::service {
namespace {

Result<std::string> ReceiptKeyAt(const Call& call, std::size_t i) {
  ASSIGN_OR_RETURN(const std::uint64_t number,
                   IntegerAtLeast(call, i, 1, "invalid receipt number"));
  return types::ReceiptKey(call.command.database, number);
}

// Returns the lowest number that a close may confirm. A recent failure may have made workers drop
// the jobs that they had. It concerns later pops only while a node is still missing.
std::uint64_t FirstTrustedClose(const Call& call) {
  const Shard& shard = call.shard();
  if (!shard.recent_failure.IsWithin(shard.job_options.Get()->hold_seconds,
                                     call.service.clock.MonotonicNanos()))
    return 0;
  const bool is_complete =
      call.service.cluster == nullptr ||
      std::ranges::all_of(call.service.cluster->status()->members, &cluster::MemberStatus::live);
  return is_complete ? shard.recent_failure.first_later_receipt() : UINT64_MAX;
}

Status ConfirmReceipts(Call& call) {
  const std::string first_trusted =
      types::ReceiptKey(call.command.database, call.Is(2, "closed") ? FirstTrustedClose(call) : 0);
  std::uint32_t confirmed = 0;
  std::uint32_t late = 0;
  for (std::size_t i = 3; i < call.args.size(); ++i) {
    ASSIGN_OR_RETURN(const std::string key, ReceiptKeyAt(call, i));
    if (key < first_trusted) continue;
    ASSIGN_OR_RETURN(const Found receipt, call.InspectKey(key));
    ++(receipt ? confirmed : late);
    if (receipt) RETURN_IF_ERROR(call.Delete(key));
  }
  call.AfterCommit([&jobs = call.service.jobs, confirmed, late] {
    jobs.confirmed.Add(confirmed);
    jobs.late.Add(late);
  });
  return call.ReplyOk();
}

Status ReturnToList(Call& call, types::Collection queue, const types::Receipt& receipt) {
  std::vector<std::string_view> elements(receipt.elements.size());
  auto next = elements.rbegin();  // The outermost element is pushed last.
  for (const types::Receipt::Element& element : receipt.elements) *next++ = element.name;
  types::List list(std::move(queue));
  RETURN_IF_ERROR(list.Push(receipt.end, elements));
  RETURN_IF_ERROR(list.Save());
  return call.Notify(kListEvent, receipt.end == types::ListEnd::kLeft ? "lpush" : "rpush",
                     call.args[1]);
}

Status ReturnToSet(Call& call, types::Collection queue, const types::Receipt& receipt) {
  types::Set set(std::move(queue));
  for (const types::Receipt::Element& member : receipt.elements)
    RETURN_IF_ERROR(set.Add(member.name));
  RETURN_IF_ERROR(set.Save());
  return call.Notify(kSetEvent, "sadd", call.args[1]);
}

// A member that was added again keeps its new score.
Status ReturnToSortedSet(Call& call, types::Collection queue, const types::Receipt& receipt) {
  types::SortedSet set(queue);
  for (const types::Receipt::Element& member : receipt.elements) {
    ASSIGN_OR_RETURN(const std::optional<double> score, set.Score(member.name));
    if (!score) RETURN_IF_ERROR(set.Add(member.name, member.score));
  }
  RETURN_IF_ERROR(set.Save());
  return call.Notify(kSortedSetEvent, "zadd", call.args[1]);
}

Status ReturnElements(Call& call, const types::Receipt& receipt) {
  ASSIGN_OR_RETURN(types::Collection queue, call.Open(1, receipt.type));
  if (!queue.is_stored()) {
    if (call.HasExpired(receipt.expires_at_ms)) return OkStatus();
    queue.expires_at_ms = receipt.expires_at_ms;
  }
  if (receipt.type == types::Type::kList) return ReturnToList(call, std::move(queue), receipt);
  if (receipt.type == types::Type::kSet) return ReturnToSet(call, std::move(queue), receipt);
  return ReturnToSortedSet(call, std::move(queue), receipt);
}

Status ReturnReceipts(Call& call) {
  std::uint64_t returned = 0;
  std::string bytes;
  for (std::size_t i = 2; i < call.args.size(); ++i) {
    ASSIGN_OR_RETURN(const std::string key, ReceiptKeyAt(call, i));
    ASSIGN_OR_RETURN(const bool exists, call.records().Get(key, bytes));
    if (!exists) continue;
    ASSIGN_OR_RETURN(const types::Receipt receipt, types::DecodeReceipt(bytes));
    RETURN_IF_ERROR(ReturnElements(call, receipt));
    RETURN_IF_ERROR(call.Delete(key));
    ++returned;
  }
  if (returned == 0) return call.ReplyOk();
  call.AfterCommit([&service = call.service, returned, database = call.command.database,
                    queue = std::string(call.args[1])] {
    service.jobs.returned.Add(returned);
    service.jobs.returns_by_queue.Add(queue, returned, service.clock.MonotonicNanos());
    service.logger.Info(
        fmt::format("returned the jobs of {} unconfirmed receipt{} to '{}' in database {}",
                    returned, returned == 1 ? "" : "s", EscapeBytes(ClientKey(queue)), database));
  });
  return call.ReplyOk();
}

}  // namespace

std::span<const CommandRow> SettleCommands() {
  constexpr unsigned kFlags = kAdmin | kServerOnly | kNotInScripts | kRemoves;
  static constexpr CommandRow kCommands[] = {
      {{.name = "beach.confirm",
        .arity = -4,
        .route = Route::kWrite,
        .keys = kOneKey,
        .run = ConfirmReceipts,
        .flags = kFlags | kBlind},
       {.syntax = "key RECEIVED|CLOSED number [number ...]",
        .summary =
            "Deletes the receipts of jobs that a worker has received. Only the server runs it.",
        .cost = "O(m) for m receipts",
        .flags = kDocWrites,
        .key_flags = kDeletesValue}},
      {{.name = "beach.return",
        .arity = -3,
        .route = Route::kWrite,
        .keys = kOneKey,
        .run = ReturnReceipts,
        .flags = kFlags},
       {.syntax = "key number [number ...]",
        .summary =
            "Puts the jobs of unconfirmed receipts back into their queue. Only the server runs it.",
        .cost = "O(m) for m jobs",
        .flags = kDocWrites,
        .key_flags = kInsertsValue}},
  };
  return kCommands;
}

}  // namespace beachdb::service
