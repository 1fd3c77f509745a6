#include "service/jobs/taken_jobs.h"

#include <algorithm>
#include <memory>
#include <set>
#include <span>
#include <utility>

#include "base/check.h"
#include "base/try.h"
#include "protocol/reply_size.h"
#include "service/call.h"
#include "service/jobs/shard_jobs.h"
#include "service/write/low_space.h"
#include "types/receipt.h"

namespace beachdb::service {

TakenJobs::TakenJobs(Call& call) : call_(call), charge_(call.service.memory) {}

bool TakenJobs::is_script() const { return call_.command.spec->has(kScripting); }

bool TakenJobs::Begin(const types::Collection& queue, types::ListEnd end) {
  if (!qualifies_) return false;
  if (elements_ > 0) return queue.name() == queue_ && end == end_;
  const Shard& shard = call_.shard();
  is_selected_ = shard.job_options.selects_keys() &&
                 shard.job_options.Get()->queues.Matches(ClientKey(queue.name()));
  if (!is_selected_ && !shard.jobs->UsesElements()) return false;
  queue_ = queue.name();
  expires_at_ms_ = queue.expires_at_ms;
  type_ = queue.metadata.type;
  end_ = end;
  return true;
}

bool TakenJobs::Admit(std::string_view element) {
  const std::string_view key = ClientKey(queue_);
  ElementTraits traits = Recognize(key, type_, element);
  if (is_selected_) traits.kind = ElementKind::kJob;
  // Workers wait for their jobs, or move them. Another pop comes from an operator or a tool.
  const CommandSpec& spec = *call_.command.spec;
  const bool blocks = spec.timeout != Timeout::kNone;
  if (!blocks && spec.name != "lmove") traits.recording = Recording::kUnexpected;
  traits_ = elements_ == 0 ? traits : ElementTraits{std::min(traits_.kind, traits.kind)};
  if (traits_.kind != ElementKind::kOpaque) return true;
  // Most such keys are locks. Only a user of Huey or of the option may want to select one.
  if (blocks && (call_.shard().job_options.selects_keys() || key.starts_with("huey.")))
    call_.service.jobs.NoteUnmatched(key);
  return false;
}

bool TakenJobs::Add(std::string_view element, double score) {
  has_added_ = true;
  qualifies_ = qualifies_ && (!omission_.ok() || Admit(element));
  if (!qualifies_ || !omission_.ok()) return false;
  if (elements_ == 0) {
    receipt_ = types::EncodeReceipt(
        {type_, end_, expires_at_ms_, static_cast<std::uint64_t>(call_.now_ms()), queue_});
  }
  element_bytes_ += element.size();
  const std::size_t size = receipt_.size() + element.size();
  // The return writes each element with keys of its own, and must stay within CommandWriteBytes.
  constexpr std::size_t kElementOverhead = 128;
  const std::size_t return_bytes = element_bytes_ + elements_ * kElementOverhead;
  if (++elements_ > kElementsMax || return_bytes > call_.service.settings.max_request_size) {
    omission_ = InvalidArgument(
        "a receipt holds at most 100,000 elements and max-request-size bytes; take fewer at once");
  } else if (size > std::max(Budget::kSmall, charge_.bytes()) && !charge_.TrySet(2 * size)) {
    omission_ = InvalidArgument("it does not fit into client-memory; raise that option");
  } else {
    types::AppendToReceipt(receipt_, {element, score});
  }
  return omission_.ok();
}

void TakenJobs::NoteScriptWrite(WriteSet::Mark before) {
  const auto stores = [](const Change& change) { return change.what != Change::What::kPublish; };
  const bool has_written =
      std::ranges::any_of(std::span(call_.writes().changes()).subspan(before.changes), stores);
  // A command that has added elements without writing has failed, and was undone.
  if (std::exchange(has_added_, false) != has_written) qualifies_ = false;
}

ReceiptTicket::Taker TakenJobs::taker() const {
  using enum ReceiptTicket::Taker;
  if (traits_.kind == ElementKind::kMessage) return kMessage;
  if (!is_script()) return kPop;
  return type_ == types::Type::kSortedSet ? kScheduler : kScript;
}

ReceiptTicket TakenJobs::TicketFor(std::uint64_t number) const {
  const std::shared_ptr<const JobOptions> options = call_.shard().job_options.Get();
  ReceiptTicket ticket{queue_, number, taker(), options->hold_seconds, options->trusts_close};
  ShardJobs& jobs = *call_.shard().jobs;
  if (ticket.taker == ReceiptTicket::Taker::kPop && jobs.records.IsExpected(queue_, traits_)) {
    ticket.trusts_close = false;
    if (jobs.UsesElements()) ticket.taker = ReceiptTicket::Taker::kRecorder;
  }
  return ticket;
}

bool TakenJobs::IsHandedOver(std::string_view reply) const {
  if (!is_script()) return true;
  if (reply.size() < elements_ + element_bytes_) return false;
  if (!omission_.ok()) return true;  // Some elements are unknown, so only the size can decide.
  const Result<types::Receipt> receipt = types::DecodeReceipt(receipt_);
  CHECK(receipt.ok());
  std::set<std::string_view> missing;
  for (const types::Receipt::Element& element : receipt->elements) missing.insert(element.name);
  protocol::VisitStrings(reply, call_.pipeline.client.dialect,
                         [&missing](std::string_view string) { missing.erase(string); });
  return missing.empty();
}

Status TakenJobs::Finish(std::string_view reply) {
  if (!qualifies_ || elements_ == 0 || !IsHandedOver(reply)) return OkStatus();
  if (call_.writes().refuses_jobs && taker() == ReceiptTicket::Taker::kScheduler) {
    call_.service.metrics.writes_refused.Add();
    return NoSpaceForJobs();
  }
  const WriteSet::Mark before = call_.writes().mark();
  if (omission_.ok()) omission_ = WriteReceipt();
  if (omission_.ok()) return OkStatus();
  // If the cause is a cold read or the limit of short commands, the evaluator undoes the whole
  // command with this hook, and runs it again.
  call_.writes().Rewind(before);
  call_.AfterCommit([&service = call_.service, queue = queue_, why = omission_.error()] {
    service.jobs.NoteOmitted(ClientKey(queue), why, service.clock.MonotonicNanos());
  });
  return OkStatus();
}

Status TakenJobs::WriteReceipt() {
  std::uint64_t& bytes_left = call_.writes().receipt_bytes_left;
  if (receipt_.size() > bytes_left)
    return Error(Code::kNoSpace, "it does not fit into the reserve of the disk; free disk space");
  bytes_left -= receipt_.size();
  call_.OnRollback([&bytes_left, size = receipt_.size()] { bytes_left += size; });
  // A disk can be full before any measurement shows it. It must then refuse a scheduler too.
  const auto purpose = taker() == ReceiptTicket::Taker::kScheduler ? Change::Purpose::kPush
                                                                   : Change::Purpose::kReceipt;
  ASSIGN_OR_RETURN(const Found last, call_.Find(types::kLastReceiptKey));
  std::uint64_t number = 0;
  if (last) {
    ASSIGN_OR_RETURN(number, types::DecodeLastReceipt(last->bytes));
  }
  ++number;
  RETURN_IF_ERROR(call_.Write({.key = types::kLastReceiptKey,
                               .value = types::EncodeLastReceipt(number),
                               .is_metadata = true,
                               .purpose = purpose}));
  RETURN_IF_ERROR(call_.Write({.key = types::ReceiptKey(DatabaseOf(queue_), number),
                               .value = receipt_,
                               .purpose = purpose}));
  ShardJobs& shard_jobs = *call_.shard().jobs;
  if (traits_.kind == ElementKind::kJob) RETURN_IF_ERROR(shard_jobs.NoteJob(call_, queue_));
  if (traits_.identity != 0) shard_jobs.records.Add(call_, number, queue_, traits_);
  std::vector<ReceiptTicket>& tickets = call_.pipeline.outcome.tickets;
  tickets.push_back(TicketFor(number));
  // An undone number is assigned again, so its ticket would confirm another client's job.
  call_.writes().AddHook({.on_commit = [&jobs = call_.service.jobs] { jobs.written.Add(); },
                          .on_rollback = [&tickets] { tickets.pop_back(); }});
  return OkStatus();
}

bool MovesJobOfRq(Call& call) {
  const std::string_view source = call.args[1], destination = call.args[2];
  return call.may_block() && destination.starts_with(source) &&
         destination.substr(source.size()) == kRqIntermediateSuffix &&
         IsQueueOfRq(ClientKey(source)) && call.shard().jobs->UsesElements();
}

}  // namespace beachdb::service
