#include "daemon/receipts/confirmer.h"

#include <algorithm>
#include <span>
#include <string_view>

#include "daemon/server_command.h"
#include "service/keyspace.h"
#include "service/time_units.h"

namespace beachdb::server {

void Confirmer::Add(const ReceiptTicket& ticket, Evidence evidence) {
  unsent_[{ticket.queue, evidence}].push_back(ticket.number);
}

void Confirmer::Send() {
  constexpr std::size_t kNumbersMax = 256;  // A command must not delay other writes for long.
  while (!sent_.empty() && *sent_.front().outcome == Outcome::kCommitted) sent_.pop_front();
  for (const auto& [subject, numbers] : unsent_) {
    for (std::span<const std::uint64_t> rest = numbers; !rest.empty();) {
      const auto some = rest.first(std::min(rest.size(), kNumbersMax));
      rest = rest.subspan(some.size());
      Submit(sent_.emplace_back(Sent{subject, {some.begin(), some.end()}}));
    }
  }
  unsent_.clear();
}

service::Shard* Confirmer::ShardOf(const std::string& queue) {
  if (!service_.is_sharded()) return &service_.shard();
  const service::ShardView* const view = loop_.View(service_);
  if (view == nullptr) return nullptr;
  const cluster::Slot slot =
      view->layout.SlotOf(service::DatabaseOf(queue), service::ClientKey(queue));
  return view->RouteOf(slot).observer.get();
}

void Confirmer::Submit(Sent& sent) {
  const auto& [queue, evidence] = sent.subject;
  service::Shard* const shard = ShardOf(queue);
  if (shard == nullptr) {
    *sent.outcome = Outcome::kFailed;
    return;
  }
  ServerCommand command{
      .words = {"beach.confirm", queue, evidence == Evidence::kClosed ? "closed" : "received"},
      .database = service::DatabaseOf(queue)};
  for (const std::uint64_t number : sent.numbers) command.words.push_back(std::to_string(number));
  sent.at = loop_.now;
  sent.pipeline = loop_.outgoing.emplace_back(
      PipelineOf(command, *shard, [outcome = sent.outcome](std::string_view reply) {
        *outcome = reply == kOkReply ? Outcome::kCommitted : Outcome::kFailed;
      }));
}

void Confirmer::Sweep() {
  constexpr std::uint64_t kTimeout = 5 * service::kSecond;
  sent_.remove_if([this](const Sent& sent) {
    const Outcome outcome = *sent.outcome;
    if (outcome == Outcome::kCommitted) return true;
    if (outcome == Outcome::kPending) {
      if (loop_.now < sent.at + kTimeout) return false;
      if (const service::PipelineRef pipeline = sent.pipeline.lock()) pipeline->Abandon();
    }
    std::vector<std::uint64_t>& numbers = unsent_[sent.subject];
    numbers.insert(numbers.end(), sent.numbers.begin(), sent.numbers.end());
    return true;
  });
}

}  // namespace beachdb::server
