#include "daemon/receipts/returner.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "service/jobs/libraries.h"
#include "service/service.h"
#include "service/time_units.h"
#include "types/receipt.h"

namespace beachdb::server {

Status Returner::Step(std::uint64_t now) {
  if (!rounds_.idle() || !returns_.idle()) return OkStatus();
  has_backlog_ = false;
  RestartAfterChange();
  ReportFailedReturn(now);
  const std::shared_ptr<Db> db = shard_.db.Current();
  if (now >= next_round_at_) {
    next_round_at_ = now + service::kSecond;
    RETURN_IF_ERROR(BeginRound(*db));
  }
  while (!due_.empty() && !has_backlog_) {
    ASSIGN_OR_RETURN(has_backlog_, ReturnSome(*db));
  }
  return OkStatus();
}

void Returner::RestartAfterChange() {
  const std::uint64_t term = shard_.group != nullptr ? shard_.group->status()->term : 0;
  const auto before = std::exchange(options_, shard_.job_options.Get());
  if (before == nullptr || before->queues.text() == options_->queues.text()) {
    const bool has_same_hold = before != nullptr && before->hold_seconds == options_->hold_seconds;
    if (term_ == term && has_same_hold) return;
  } else {
    knows_messages_ = false;
  }
  term_ = term;
  noted_ = 0;
  ageing_.clear();
  due_.clear();
  sent_.clear();
}

Status Returner::BeginRound(const Db& db) {
  if (!rounds_.TakeFailure()) ++round_;
  if (due_.empty()) {
    due_.swap(sent_);
    std::ranges::reverse(due_);
  }
  for (; !ageing_.empty() && ageing_.begin()->first <= round_; ageing_.erase(ageing_.begin())) {
    const Cohort& cohort = ageing_.begin()->second;
    for (int database = 0; database < service::kDatabases; ++database) {
      due_.push_back({{types::ReceiptKey(database, cohort.after + 1),
                       types::ReceiptKey(database, cohort.last + 1)},
                      cohort.only_messages});
    }
  }

  const std::uint64_t hold = options_->hold_seconds;
  const bool knows_messages = std::exchange(knows_messages_, true);
  ASSIGN_OR_RETURN(const std::optional<std::string> counter, db.Get(types::kLastReceiptKey));
  if (!counter) return OkStatus();
  ASSIGN_OR_RETURN(const std::uint64_t last, types::DecodeLastReceipt(*counter));
  // A connection needs up to two seconds beyond the hold time. This round counts as the first.
  constexpr std::uint64_t kSpareRoundsMin = 4;
  const std::uint64_t due = round_ + hold + std::max(hold, kSpareRoundsMin) - 1;
  // This time exceeds the one after which a node repeats a confirmation.
  constexpr std::uint64_t kMessageRounds = 7;
  if (last > noted_ && knows_messages && round_ + kMessageRounds < due)
    ageing_.emplace(round_ + kMessageRounds, Cohort{noted_, last, /*only_messages=*/true});
  if (last > noted_) ageing_.emplace(due, Cohort{std::exchange(noted_, last), last});
  if (!ageing_.empty()) rounds_.Sweep({"round"});
  return OkStatus();
}

bool Returner::IsMessage(const types::Receipt& receipt) const {
  const std::string_view key = service::ClientKey(receipt.queue);
  const auto is_message = [&](const types::Receipt::Element& element) {
    return service::Recognize(key, receipt.type, element.name).kind ==
           service::ElementKind::kMessage;
  };
  return !options_->queues.Matches(key) && std::ranges::any_of(receipt.elements, is_message);
}

// The newest receipts return first, which restores the order of their queue.
Result<bool> Returner::ReturnSome(const Db& db) {
  constexpr std::size_t kElementsPerStep = 1024, kBytesPerStep = 1u << 20;
  const service::KeyRange range = std::move(due_.back().keys);
  const bool only_messages = due_.back().only_messages;
  due_.pop_back();
  service::KeyRange found;
  std::map<std::string, ServerCommand> commands;
  std::size_t elements = 0, bytes = 0;
  Status decoded;
  Iterator at = db.NewIterator(ScanOptions{.lower = range.from, .upper = range.to});
  for (at.SeekToLast(); at.Valid(); at.Prev()) {
    if (elements >= kElementsPerStep || bytes >= kBytesPerStep) {
      due_.push_back({{range.from, found.from}, only_messages});
      break;
    }
    const Result<std::uint64_t> number = types::NumberOfReceipt(at.key());
    const Result<types::Receipt> receipt =
        number.ok() ? types::DecodeReceipt(at.value()) : number.error();
    if (receipt.ok() && !shard_.Owns(receipt->queue)) continue;
    found.from = at.key();
    if (found.to.empty()) found.to = found.from + '\0';
    if (!receipt.ok()) {
      decoded = Status(receipt.error()).WithContext("'" + EscapeBytes(at.key()) + "': ");
      continue;
    }
    elements += receipt->elements.size();
    bytes += at.value().size();
    if (only_messages && !IsMessage(*receipt)) continue;
    const std::string queue(receipt->queue);
    ServerCommand& command = commands[queue];
    if (command.words.empty()) command = {{"beach.return", queue}, service::DatabaseOf(queue)};
    command.words.push_back(std::to_string(*number));
    if (round_ < isolates_until_) returns_.Send(commands.extract(queue).mapped());
  }
  for (const auto& [queue, command] : commands) returns_.Send(command);
  if (!at.status().ok()) found = range;
  if (!found.to.empty() && !only_messages) sent_.push_back({std::move(found)});
  RETURN_IF_ERROR(at.status());
  RETURN_IF_ERROR(decoded);
  return elements > 0;
}

void Returner::ReportFailedReturn(std::uint64_t now) {
  const std::optional<std::string> failure = returns_.TakeFailure();
  if (!failure) return;
  isolates_until_ = round_ + 2;
  shard_.service.jobs.failed_returns.Add();
  if (now < next_warning_at_) return;
  next_warning_at_ = now + 60 * service::kSecond;
  shard_.service.logger.Warning(
      fmt::format("unconfirmed jobs cannot return to their queue, and stay in their receipts "
                  "(see BEACH.RECEIPTS LIST): {}",
                  *failure));
}

}  // namespace beachdb::server
