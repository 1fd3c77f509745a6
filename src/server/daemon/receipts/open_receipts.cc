#include "daemon/receipts/open_receipts.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "service/jobs/libraries.h"
#include "service/keyspace.h"
#include "service/time_units.h"

namespace beachdb::server {

std::size_t OpenReceipts::BytesOf(const Entry& entry) {
  constexpr std::size_t kNodeBytes = 80;
  return sizeof entry + kNodeBytes + 2 * entry.ticket.queue.size();
}

std::uint64_t OpenReceipts::AcknowledgedBytes() {
  return written_ - std::min(written_, stream_.UnacknowledgedBytes());
}

void OpenReceipts::Add(ReceiptTicket ticket, std::size_t unsent) {
  constexpr std::size_t kPoppedKeysMax = 64;
  const std::string_view key = service::ClientKey(ticket.queue);
  if (ticket.is_of_script()) {
    script_queue_ = ticket.queue;
  } else if (const std::uint64_t hash = Hash64(key); std::ranges::count(popped_keys_, hash) == 0) {
    if (popped_keys_.size() == kPoppedKeysMax) popped_keys_.erase(popped_keys_.begin());
    popped_keys_.push_back(hash);
  }
  // RQ may close cleanly after it has dropped a job. The leader does not say so for the LPOP of
  // RQ's burst mode, and one of release 0.5.0 never does.
  if (ticket.taker == ReceiptTicket::Taker::kPop && service::IsQueueOfRq(key) &&
      jobs_.options.Get()->queues.Matches(key))
    ticket.trusts_close = false;
  if (ticket.trusts_close) ++trusting_close_;
  if (ticket.taker != ReceiptTicket::Taker::kRecorder) ++without_record_;
  overlapped_.push_back({std::move(ticket), loop_.now, written_ + unsent, jobs_.refused_pushes});
  bytes_ += BytesOf(overlapped_.back());
  jobs_.open.Add();
}

void OpenReceipts::End(const Entry& entry, std::optional<Confirmer::Evidence> evidence) {
  bytes_ -= BytesOf(entry);
  jobs_.open.Subtract();
  if (entry.ticket.trusts_close) --trusting_close_;
  if (entry.ticket.taker != ReceiptTicket::Taker::kRecorder) --without_record_;
  // A scheduler may push on any of its connections, and Huey only logs a failure.
  const bool may_be_unpushed = entry.ticket.taker == ReceiptTicket::Taker::kScheduler &&
                               entry.refused_pushes != jobs_.refused_pushes;
  if (evidence && !may_be_unpushed) confirmer_.Add(entry.ticket, *evidence);
}

void OpenReceipts::RemoveIf(const std::function<bool(const Entry&)>& ends) {
  std::erase_if(overlapped_, ends);
  std::erase_if(received_, [&ends](const auto& pair) { return ends(pair.second); });
}

void OpenReceipts::Forget() {
  RemoveIf([this](const Entry& entry) {
    End(entry, std::nullopt);
    return true;
  });
}

// ---- later requests -----------------------------------------------------------------------------

void OpenReceipts::BeforeRead() {
  auto entry = std::ranges::partition_point(
      overlapped_, [](const Entry& each) { return each.read_before.has_value(); });
  if (entry == overlapped_.end() || entry->reply_end > written_) return;
  const std::uint64_t acknowledged = AcknowledgedBytes();
  for (; entry != overlapped_.end() && entry->reply_end <= acknowledged; ++entry)
    entry->read_before = read_;
}

bool OpenReceipts::OnRequest(const service::CommandSpec& spec, service::Arguments args,
                             int database, std::size_t unparsed) {
  for (; !overlapped_.empty(); overlapped_.pop_front()) {
    Entry& entry = overlapped_.front();
    if (!entry.read_before || *entry.read_before + unparsed > read_) break;
    std::string group = entry.ticket.is_of_script() ? entry.ticket.queue : "";
    received_.emplace(std::move(group), std::move(entry));
  }
  while (spec.name == "quit" && !received_.empty()) ConfirmGroup(received_.begin()->first);
  const bool is_script = spec.has(service::kScripting) && spec.writes();
  if (!is_script && !spec.has(service::kPops)) return false;
  bool asks_for_job = false;
  const service::KeyIndexes keys = spec.KeysOf(args);
  for (std::size_t i = keys.Front(); i != 0; i = keys.After(i)) {
    if (is_script) {
      const std::string queue = service::StoredKey(database, args[i]);
      ConfirmGroup(queue);
      asks_for_job = asks_for_job || queue == script_queue_;
    } else if (std::ranges::count(popped_keys_, Hash64(args[i])) > 0 ||
               jobs_.options.Get()->queues.Matches(args[i])) {
      ConfirmGroup("");
      return true;
    }
  }
  return asks_for_job;
}

void OpenReceipts::ConfirmGroup(std::string_view group) {
  const auto [begin, end] = received_.equal_range(group);
  for (auto each = begin; each != end; ++each) End(each->second, Confirmer::Evidence::kReceived);
  received_.erase(begin, end);
}

// ---- time and closes ----------------------------------------------------------------------------

void OpenReceipts::OnCleanClose(Client client) {
  closed_at_ = loop_.now;
  BeforeRead();
  if (client == Client::kKeptWaiting) Forget();
}

bool OpenReceipts::Sweep(Client client) {
  if (std::exchange(is_probing_, !empty()) == empty()) stream_.ProbeEverySecond(is_probing_);
  if (empty()) return false;
  const std::size_t bytes_before = bytes_;
  if (closed_at_) {
    if (loop_.now - *closed_at_ >= service::kSecond) ConfirmClosed();
  } else if (client == Client::kServed) {
    ConfirmHeld();
  }
  return bytes_ < bytes_before;
}

bool OpenReceipts::IsHeldLongEnough(const Entry& entry, std::uint32_t hold_seconds,
                                    std::uint64_t silence) const {
  const std::uint64_t age = loop_.now - entry.replied_at;
  // However short the hold time is, the client must have been heard from well after the reply.
  if (age < silence + kStopHoldSeconds * service::kSecond) return false;
  if (age >= std::min(entry.ticket.hold_seconds, hold_seconds) * service::kSecond) return true;
  // After the stop, a worker could no longer record its job, and would drop it.
  return loop_.holds_pops && entry.ticket.taker != ReceiptTicket::Taker::kRecorder;
}

void OpenReceipts::ConfirmHeld() {
  // A connection that is cut off also looks open.
  constexpr std::uint64_t kSilenceMax = 3 * service::kSecond;
  const std::uint64_t silence = stream_.SilentNanos().value_or(UINT64_MAX);
  if (silence > kSilenceMax) return;
  // A lowered hold time also applies to older tickets, because the leader returns them by it.
  const std::uint32_t hold_seconds = jobs_.options.Get()->hold_seconds;
  std::optional<std::uint64_t> acknowledged;
  RemoveIf([&](const Entry& entry) {
    if (!IsHeldLongEnough(entry, hold_seconds, silence)) return false;
    if (!acknowledged) acknowledged = AcknowledgedBytes();
    if (entry.reply_end > *acknowledged) return false;
    End(entry, Confirmer::Evidence::kReceived);
    return true;
  });
}

// redis-py sends a FIN even if it has not read the reply. The reset follows when it closes.
void OpenReceipts::ConfirmClosed() {
  const bool was_reset = !stream_.SilentNanos();
  RemoveIf([&](const Entry& entry) {
    const bool confirms = !was_reset && entry.read_before && entry.ticket.trusts_close;
    End(entry, confirms ? std::optional(Confirmer::Evidence::kClosed) : std::nullopt);
    return true;
  });
}

}  // namespace beachdb::server
