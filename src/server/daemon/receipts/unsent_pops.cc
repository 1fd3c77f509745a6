#include "daemon/receipts/unsent_pops.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <string_view>
#include <utility>

#include "protocol/frame.h"
#include "protocol/reply_size.h"
#include "protocol/words.h"
#include "service/keyspace.h"

namespace beachdb::server {
namespace {

// BLMOVE and BRPOPLPUSH leave their element in a list, so they lose nothing.
bool IsBlockingPop(const service::Command& command) {
  const service::CommandSpec* const spec = command.spec;
  return spec != nullptr && spec->timeout != service::Timeout::kNone && spec->has(service::kPops) &&
         spec->name != "blmove" && spec->name != "brpoplpush";
}

types::ListEnd PoppedEndOf(const service::CommandSpec& spec, service::Arguments args) {
  const bool is_right = spec.name == "blmpop" ? protocol::Is(args[spec.KeysOf(args).end], "right")
                                              : spec.name == "brpop";
  return is_right ? types::ListEnd::kRight : types::ListEnd::kLeft;
}

// Visits the key that a blocking pop has used, and then its elements, each followed by its score if
// it has one. It visits nothing if the pop has taken nothing.
void VisitReplyOfPop(std::string_view reply, protocol::Dialect dialect,
                     const std::function<void(std::string_view)>& visit) {
  if (dialect == protocol::Dialect::kNative) reply.remove_prefix(protocol::kFrameHeaderSize);
  protocol::VisitStrings(reply, dialect, visit);
}

}  // namespace

UnsentPops::~UnsentPops() {
  ForgetMessages();
  // The last element goes back first, which restores the order of the queue.
  for (auto pop = pops_.rbegin(); pop != pops_.rend(); ++pop) PutBack(*pop);
}

std::size_t UnsentPops::BytesOf(const Message& message) {
  return 2 * sizeof message + message.ticket.queue.size();
}

std::size_t UnsentPops::BytesOf(const OpaquePop& pop) {
  return 2 * sizeof pop + pop.queue.size() + pop.reply.size();
}

void UnsentPops::AddMessage(ReceiptTicket ticket, std::size_t unsent) {
  bytes_ += BytesOf(messages_.emplace_back(Message{std::move(ticket), written_ + unsent}));
  jobs_.open.Add();
  if (unsent == 0) EndSent();
}

void UnsentPops::AddOpaqueElements(const service::Pipeline& completed, std::size_t unsent) {
  if (completed.route != service::Route::kWrite || completed.client.silent ||
      std::ranges::none_of(completed.commands(), IsBlockingPop) || !jobs_.options.is_on())
    return;
  const protocol::Dialect dialect = completed.client.dialect;
  const std::size_t before = pops_.size();
  std::string_view rest = completed.replies;
  std::size_t i = completed.first_submitted;
  for (; i < completed.next; i = completed.After(i)) {
    const std::optional<std::size_t> size = protocol::SizeOfFirstReply(rest, dialect);
    if (!size) break;
    const std::string_view reply = rest.substr(0, *size);
    rest.remove_prefix(*size);
    const service::Command& command = completed.commands()[i];
    if (!IsBlockingPop(command)) continue;
    std::string queue;
    VisitReplyOfPop(reply, dialect, [&](std::string_view key) {
      if (queue.empty()) queue = service::StoredKey(command.database, key);
    });
    // A ticket does not name its command. An element with a receipt must not return twice.
    const std::vector<ReceiptTicket>& tickets = completed.outcome.tickets;
    if (queue.empty() || std::ranges::find(tickets, queue, &ReceiptTicket::queue) != tickets.end())
      continue;
    pops_.push_back(
        {std::move(queue),
         command.spec->name.starts_with("bz") ? types::Type::kSortedSet : types::Type::kList,
         PoppedEndOf(*command.spec, completed.ArgsOf(command)), dialect, std::string(reply),
         written_ + unsent + completed.replies.size() - rest.size()});
  }
  if (i != completed.next || !rest.empty()) return pops_.resize(before);
  for (i = before; i < pops_.size(); ++i) bytes_ += BytesOf(pops_[i]);
}

void UnsentPops::ConfirmMessagesUpTo(std::uint64_t reply_end) {
  for (; !messages_.empty() && messages_.front().reply_end <= reply_end; messages_.pop_front()) {
    bytes_ -= BytesOf(messages_.front());
    jobs_.open.Subtract();
    confirmer_.AddWithoutHurry(messages_.front().ticket);
  }
}

void UnsentPops::ForgetMessages() {
  for (; !messages_.empty(); messages_.pop_front()) {
    bytes_ -= BytesOf(messages_.front());
    jobs_.open.Subtract();
  }
}

void UnsentPops::EndSent() {
  if (!is_client_closed_) ConfirmMessagesUpTo(written_);
  const auto is_sent = [this](const OpaquePop& pop) { return pop.reply_end <= written_; };
  // The replies of several shards can be out of order. An entry must never outlast its reply.
  std::erase_if(pops_, [&](const OpaquePop& pop) {
    if (is_sent(pop)) bytes_ -= BytesOf(pop);
    return is_sent(pop);
  });
}

bool UnsentPops::Sweep(std::uint64_t now, net::Stream& stream) {
  if (messages_.empty() || now < next_sweep_at_) return false;
  next_sweep_at_ = now + service::kSecond / 2;
  if (is_client_closed_) {
    if (!stream.SilentNanos()) ForgetMessages();
    ConfirmMessagesUpTo(std::exchange(written_at_sweep_, written_));
  }
  for (const Message& message : messages_)
    confirmer_.Add(message.ticket, Confirmer::Evidence::kSending);
  return is_client_closed_ && messages_.empty();
}

// The queue's expiry time is unknown, so a queue that the pop has emptied comes back without one.
void UnsentPops::PutBack(const OpaquePop& pop) {
  std::vector<std::string_view> strings;
  VisitReplyOfPop(pop.reply, pop.dialect, [&](std::string_view each) { strings.push_back(each); });
  types::Receipt receipt{.type = pop.type, .end = pop.end, .queue = pop.queue};
  const std::size_t step = pop.type == types::Type::kSortedSet ? 2 : 1;
  for (std::size_t i = 1; i + step <= strings.size(); i += step) {
    double& score = receipt.elements.emplace_back(types::Receipt::Element{strings[i]}).score;
    if (step == 2) std::from_chars(strings[i + 1].begin(), strings[i + 1].end(), score);
  }
  confirmer_.PutBack(pop.queue, types::EncodeReceipt(receipt));
}

}  // namespace beachdb::server
