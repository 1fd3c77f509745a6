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
#include "service/jobs/shard_jobs.h"
#include "types/list/list.h"
#include "types/receipt.h"
#include "types/set/set.h"
#include "types/sorted_set/sorted_set.h"

namespace beachdb::service {
namespace {

Result<std::uint64_t> ReceiptNumberAt(const Call& call, std::size_t i) {
  return IntegerAtLeast(call, i, 1, "invalid receipt number");
}

Status ConfirmReceipts(Call& call) {
  ShardJobs& jobs = *call.shard().jobs;
  const bool is_sending = call.Is(2, "sending");
  std::vector<std::uint64_t> confirmed;
  std::uint32_t late = 0;
  for (std::size_t i = 3; i < call.args.size(); ++i) {
    ASSIGN_OR_RETURN(const std::uint64_t number, ReceiptNumberAt(call, i));
    if (is_sending) {
      jobs.NoteSending(number);
      continue;
    }
    const std::string key = types::ReceiptKey(call.command.database, number);
    ASSIGN_OR_RETURN(const Found receipt, call.InspectKey(key));
    if (receipt) {
      RETURN_IF_ERROR(call.Delete(key));
      confirmed.push_back(number);
    } else if (jobs.WasReturned(number)) {
      ++late;
    }
  }
  call.AfterCommit([&node = call.service.jobs, &jobs, confirmed = std::move(confirmed), late] {
    for (const std::uint64_t number : confirmed) jobs.records.NoteConfirmed(number);
    node.confirmed.Add(confirmed.size());
    node.late.Add(late);
  });
  return call.ReplyOk();
}

// RQ would mark a job as failed if it stayed in the list to which its worker has moved it.
Status LeaveIntermediateQueue(Call& call, std::string_view job) {
  const int database = call.command.database;
  const std::string_view queue = ClientKey(call.args[1]);
  const std::string name = fmt::format("{}{}", queue, kRqIntermediateSuffix);
  const std::optional<cluster::Layout>& layout = call.shard().layout;
  if (!CheckKey(database, name).ok() ||
      (layout && layout->SlotOf(database, name) != layout->SlotOf(database, queue)))
    return OkStatus();
  const std::string key = StoredKey(database, name);
  ASSIGN_OR_RETURN(const Found value, call.InspectKey(key));
  if (!value || !value->is_metadata || types::TypeOfMetadata(value->bytes) != types::Type::kList)
    return OkStatus();
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(key, value, types::Type::kList));
  types::List list(std::move(collection));
  ASSIGN_OR_RETURN(const std::uint64_t removed, list.Remove(job, 1, types::ListEnd::kRight));
  if (removed == 0) return OkStatus();
  RETURN_IF_ERROR(list.Save());
  return NotifyChange(call, kListEvent, "lrem", list.collection());
}

Status ReturnToList(Call& call, types::Collection queue, const types::Receipt& receipt) {
  std::vector<std::string_view> elements(receipt.elements.size());
  auto next = elements.rbegin();  // The outermost element is pushed last.
  for (const types::Receipt::Element& element : receipt.elements) *next++ = element.name;
  types::List list(std::move(queue));
  RETURN_IF_ERROR(list.Push(receipt.end, elements));
  RETURN_IF_ERROR(list.Save());
  if (elements.size() == 1 && IsQueueOfRq(ClientKey(call.args[1])))
    RETURN_IF_ERROR(LeaveIntermediateQueue(call, elements.front()));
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

// Elements without a receipt come in the form of one. Their node never repeats the command.
Status ReturnUnsentElements(Call& call) {
  ASSIGN_OR_RETURN(const types::Receipt receipt, types::DecodeReceipt(call.args[3]));
  RETURN_IF_ERROR(ReturnElements(call, receipt));
  return call.ReplyOk();
}

Status ReturnReceipts(Call& call) {
  if (call.args.size() == 4 && call.Is(2, "unsent")) return ReturnUnsentElements(call);
  ShardJobs& jobs = *call.shard().jobs;
  std::vector<std::uint64_t> numbers;
  std::string bytes;
  for (std::size_t i = 2; i < call.args.size(); ++i) {
    ASSIGN_OR_RETURN(const std::uint64_t number, ReceiptNumberAt(call, i));
    if (jobs.IsSending(number)) continue;
    const std::string key = types::ReceiptKey(call.command.database, number);
    ASSIGN_OR_RETURN(const bool exists, call.records().Get(key, bytes));
    if (!exists) continue;
    ASSIGN_OR_RETURN(const types::Receipt receipt, types::DecodeReceipt(bytes));
    RETURN_IF_ERROR(ReturnElements(call, receipt));
    RETURN_IF_ERROR(call.Delete(key));
    numbers.push_back(number);
  }
  if (numbers.empty()) return call.ReplyOk();
  call.AfterCommit([&service = call.service, &jobs, numbers, database = call.command.database,
                    queue = std::string(call.args[1])] {
    for (const std::uint64_t number : numbers) jobs.NoteReturned(number);
    const std::size_t returned = numbers.size();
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
       {.syntax = "key RECEIVED|CLOSED|SENDING number [number ...]",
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
       {.syntax = "key number [number ...] | key UNSENT elements",
        .summary =
            "Puts the jobs of unconfirmed receipts back into their queue. Only the server runs it.",
        .cost = "O(m) for m jobs",
        .flags = kDocWrites,
        .key_flags = kInsertsValue}},
  };
  return kCommands;
}

}  // namespace beachdb::service
