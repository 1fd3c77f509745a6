#include "daemon/receipts/confirmer.h"

#include <algorithm>
#include <array>
#include <span>
#include <string_view>

#include <fmt/format.h>

#include "base/strings.h"
#include "protocol/reply_size.h"
#include "service/keyspace.h"
#include "service/time_units.h"

namespace beachdb::server {

void Confirmer::Add(const ReceiptTicket& ticket, Evidence evidence) {
  unsent_[{ticket.queue, evidence}].push_back(ticket.number);
  due_ = 0;
}

// A sync of its own would delay the next pop of a single worker, and so halve its rate.
void Confirmer::AddWithoutHurry(const ReceiptTicket& ticket) {
  constexpr std::uint64_t kDelay = 5 * service::kMillisecond;
  unsent_[{ticket.queue, Evidence::kReceived}].push_back(ticket.number);
  due_ = std::min(due_, loop_.now + kDelay);
}

void Confirmer::PutBack(const std::string& queue, std::string receipt) {
  put_backs_.push_back(
      {{{"beach.return", queue, "unsent", std::move(receipt)}, service::DatabaseOf(queue)}});
  due_ = 0;
}

void Confirmer::Send() {
  constexpr std::size_t kNumbersMax = 256;  // A command must not delay other writes for long.
  while (!sent_.empty() && *sent_.front().outcome == Outcome::kCommitted) sent_.pop_front();
  const auto writes = [](const auto& each) { return each->route == service::Route::kWrite; };
  if (due_ == service::kForever ||
      (loop_.now < due_ && std::ranges::none_of(loop_.outgoing, writes)))
    return;
  due_ = service::kForever;
  for (PendingPutBack& put_back : put_backs_) {
    if (put_back.outcome == nullptr) Submit(put_back);
  }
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
  constexpr std::array kWords = {"received", "closed", "sending"};
  ServerCommand command{
      .words = {"beach.confirm", queue, kWords[static_cast<std::size_t>(evidence)]},
      .database = service::DatabaseOf(queue)};
  for (const std::uint64_t number : sent.numbers) command.words.push_back(std::to_string(number));
  sent.at = loop_.now;
  sent.pipeline = loop_.outgoing.emplace_back(
      PipelineOf(command, *shard, [outcome = sent.outcome](std::string_view reply) {
        *outcome = reply == kOkReply ? Outcome::kCommitted : Outcome::kFailed;
      }));
}

// A second run would double the elements, so only a command that was surely refused is repeated.
void Confirmer::Submit(PendingPutBack& put_back) {
  constexpr int kTriesMax = 30;
  const std::string& queue = put_back.command.words[1];
  put_back.outcome = std::make_shared<std::atomic<Outcome>>();
  auto on_end = [&logger = service_.logger, outcome = put_back.outcome, queue,
                 is_last = ++put_back.tries == kTriesMax](std::string_view reply) {
    const bool repeats = reply.starts_with("-TRYAGAIN") && !is_last;
    if (!repeats && reply != kOkReply) {
      logger.Warning(fmt::format(
          "an element that no client has received may be missing from '{}': {}",
          EscapeBytes(service::ClientKey(queue)),
          reply.empty() ? "the command has not run" : ErrorIn(reply, protocol::Dialect::kResp2)));
    }
    *outcome = repeats ? Outcome::kFailed : Outcome::kCommitted;
  };
  service::Shard* const shard = ShardOf(queue);
  if (shard == nullptr) return on_end("-TRYAGAIN its shard is not known\r\n");
  loop_.outgoing.push_back(PipelineOf(put_back.command, *shard, std::move(on_end)));
}

void Confirmer::Sweep() {
  constexpr std::uint64_t kTimeout = 5 * service::kSecond;
  put_backs_.remove_if([this](PendingPutBack& put_back) {
    const Outcome outcome =
        put_back.outcome != nullptr ? put_back.outcome->load() : Outcome::kPending;
    if (outcome == Outcome::kFailed) {
      put_back.outcome = nullptr;
      due_ = 0;
    }
    return outcome == Outcome::kCommitted;
  });
  sent_.remove_if([this](const Sent& sent) {
    const Outcome outcome = *sent.outcome;
    if (outcome == Outcome::kCommitted) return true;
    if (outcome == Outcome::kPending) {
      if (loop_.now < sent.at + kTimeout) return false;
      if (const service::PipelineRef pipeline = sent.pipeline.lock()) pipeline->Abandon();
    }
    if (sent.subject.second == Evidence::kSending) return true;
    due_ = 0;
    std::vector<std::uint64_t>& numbers = unsent_[sent.subject];
    numbers.insert(numbers.end(), sent.numbers.begin(), sent.numbers.end());
    return true;
  });
}

}  // namespace beachdb::server
