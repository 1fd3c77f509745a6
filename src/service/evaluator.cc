#include "service/evaluator.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "base/try.h"
#include "service/call.h"

namespace beachdb::service {

std::size_t Evaluator::Plan(const Parcel& parcel) {
  const std::size_t begin = plan_.size();
  if (begin == 0) plan_.reserve(parcel.lookups());
  for (std::size_t i = 0; i < parcel.lookups(); ++i) plan_.push_back(parcel.Lookup(i));
  return begin;
}

Result<Found> Evaluator::Read(std::string_view key, std::size_t planned) {
  if (const Change* change = place_.turn != nullptr ? place_.turn->Find(key) : nullptr) {
    const bool lives =
        change->what == Change::What::kPut && (change->ends_ms == 0 || change->ends_ms > now_ms_);
    if (lives) bytes_read_ += change->value.size();
    return lives ? Found({change->value, change->ends_ms}) : Found();
  }
  if (planned == kUnplanned || planned < held_from_ || planned - held_from_ >= held_[0].size()) {
    std::swap(held_[0], held_[1]);
    held_from_ = planned;
    held_[0].resize(planned == kUnplanned ? 1 : std::min(kAhead, plan_.size() - planned));
    for (std::size_t i = 0; i < held_[0].size(); ++i)
      held_[0][i].key = i == 0 ? key : plan_[planned + i];
    db_->LookupMany(held_[0], {.snapshot = snapshot_ ? &*snapshot_ : nullptr,
                               .memory_only = place_.session != nullptr});
  }
  const KeyLookup& lookup = held_[0][planned - held_from_];
  if (!lookup.status.ok()) {
    needs_device_ = place_.session != nullptr && lookup.status.error().code() == Code::kBusy;
    return lookup.status.error();
  }
  if (!lookup.value) return Found();
  bytes_read_ += lookup.value->view().size();
  return Found({lookup.value->view(), lookup.expires_at_ms});
}

bool Evaluator::Run(Parcel& parcel, std::size_t planned, std::string& out) {
  const Command& command = parcel.commands()[parcel.next];
  const std::size_t begin = out.size();
  const std::size_t size_max = service_.settings.max_request_size;
  const std::size_t room = std::max(service_.memory.left(), Budget::kSmall);
  protocol::Reply reply(out, parcel.dialect, std::min(size_max, room));
  reply.Begin();
  Call call(*this, parcel, parcel.next, planned, reply);
  const KeyReads reads_before = key_reads_;
  Status done = call.Run();
  if (needs_device_) {
    key_reads_ = reads_before;  // The command runs again, and counts its reads then.
    out.resize(begin);
    return false;
  }
  if (reply.overflowed() && room < size_max) {
    done = service_.memory.Refusal();
  } else if (reply.overflowed()) {
    service_.metrics.too_large.Add();
    done = Wrong("the reply would have more than " + FormatBytes(size_max) +
                 " (max-request-size): ask for less, keys by SCAN");
  }
  if (!done.ok()) call.Fail(done.error());
  reply.End(command.id);
  NoteTime(parcel);
  parcel.next = parcel.After(parcel.next);
  return true;
}

void Evaluator::NoteTime(Parcel& parcel) {
  const Command& command = parcel.commands()[parcel.next];
  if (command.verb == nullptr) return;
  // A row of equal verbs is timed as one, to spare the clock; but not where one may wait.
  const bool in_pool = place_.session == nullptr && place_.turn == nullptr;
  const std::size_t next = parcel.After(parcel.next);
  if (!in_pool && next < parcel.commands().size() && parcel.commands()[next].verb == command.verb)
    return;
  Parcel::Timing& timing = parcel.timing;
  const std::uint64_t before = std::exchange(timing.run, service_.clock.MonotonicNanos());
  const std::uint64_t nanos = timing.run - before;
  service_.metrics.Of(*command.verb).nanos.Add(nanos);
  if (nanos < timing.slowest_nanos) return;
  timing.slowest = parcel.next;
  timing.slowest_nanos = nanos;
  if (nanos > service_.settings.slow_request && in_pool &&
      command.first_lookup < parcel.lookups()) {
    const auto explained = db_->Explain(parcel.Lookup(command.first_lookup));
    timing.explanation = "it was not in memory; its way, gone once more:\n" +
                         (explained.ok() ? explained->ToString() : explained.error().ToString());
  }
}

bool Evaluator::RunSome(Parcel& parcel, std::size_t planned, std::string& out) {
  const auto has_several_keys = [](const Command& command) {
    return command.looks_up && command.arg_count > 2;
  };
  if (parcel.lookups() > kAhead &&
      std::any_of(parcel.commands().begin(), parcel.commands().end(), has_several_keys)) {
    snapshot_ = db_->GetSnapshot();
  }
  const std::size_t enough =
      out.size() + std::clamp(service_.memory.left(), Budget::kSmall, Parcel::kBytesMax);
  while (!parcel.done() && out.size() < enough) {
    if (!Run(parcel, planned, out)) return false;
  }
  return true;
}

}  // namespace beachdb::service
