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

Status Evaluator::ExceedBudget() {
  over_budget_ = true;
  if (place_.session == nullptr || parcel_->route != Route::kSession)
    needs_ = std::max(needs_, WorkClass::kLong);
  return Error(Code::kNotSupported, "ERR a command or transaction may process " +
                                        FormatBytes(LongCommandWork(service_.settings)) +
                                        " (four times max-request-size), and each access to a key "
                                        "counts its whole value: split it, or raise that option");
}

bool Evaluator::Allows(std::size_t reply_bytes, std::size_t capacity) {
  // A command that has changed its session cannot be undone, so its reply is not refused.
  const Verb* const verb = parcel_->commands()[parcel_->next].verb;
  const bool subscribes =
      verb != nullptr && verb->route == Route::kSession && verb->has(kSubscribed);
  if (reply_bytes <= Budget::kSmall || subscribes) return true;
  parcel_->Account();
  reply_memory_refused_ = !parcel_->charge().Grow(capacity).ok();
  return !reply_memory_refused_;
}

void Evaluator::LookUp(std::string_view key, std::size_t planned, std::uint64_t load_bytes_max) {
  held_from_ = planned;
  const bool alone = planned == kUnplanned || load_bytes_max != kAheadBytes;
  held_[0].resize(alone ? 1 : std::min(kAhead, plan_.size() - planned));
  for (std::size_t i = 0; i < held_[0].size(); ++i)
    held_[0][i].key = i == 0 ? key : plan_[planned + i];
  const std::uint64_t loaded = db_->LookupBounded(
      held_[0],
      {.snapshot = snapshot_ ? &*snapshot_ : nullptr, .memory_only = place_.session != nullptr},
      load_bytes_max, now_ms_);
  bytes_loaded_ += loaded;
  work_ += loaded;
}

Result<Found> Evaluator::Read(std::string_view key, std::size_t planned) {
  RETURN_IF_ERROR(Spend(kEntryWork));
  if (const Change* change = place_.turn != nullptr ? place_.turn->Find(key) : nullptr) {
    const bool lives =
        change->what == Change::What::kPut && (change->ends_ms == 0 || change->ends_ms > now_ms_);
    return lives ? Found({change->value, change->ends_ms}) : Found();
  }
  const bool is_held =
      planned != kUnplanned && planned >= held_from_ && planned - held_from_ < held_[0].size();
  if (!is_held) {
    std::swap(held_[0], held_[1]);
    LookUp(key, planned, kAheadBytes);
  }
  const auto was_refused = [&] {
    const Status& status = held_[0][planned - held_from_].status;
    return !status.ok() && status.error().code() == Code::kBusy;
  };
  if (was_refused() && place_.session != nullptr) {
    needs_device_ = true;
  } else if (was_refused()) {
    // Other keys may have used up the limit of the lookup ahead, so this key is tried alone.
    const bool is_short = parcel_->work_class == WorkClass::kShort;
    if (is_held) std::swap(held_[0], held_[1]);
    LookUp(key, planned, is_short ? kShortCommandWork : UINT64_MAX);
    if (was_refused()) return ExceedBudget().error();
  }
  const KeyLookup& lookup = held_[0][planned - held_from_];
  if (!lookup.status.ok()) return lookup.status.error();
  return lookup.value ? Found({lookup.value->view(), lookup.expires_at_ms}) : Found();
}

// The session has checked the commands, but with the rights that their user had at that time.
Status Evaluator::CheckRights(const Parcel& parcel) const {
  const User* const user = parcel.login.user.get();
  for (std::size_t i = parcel.next; i < parcel.After(parcel.next); ++i) {
    const Command& command = parcel.commands()[i];
    if (command.verb == nullptr) continue;
    const Verb& verb = *command.verb;
    const Arguments args = parcel.ArgsOf(command);
    RETURN_IF_ERROR(CheckCommandRight(user, verb));
    for (std::size_t key = verb.keys.first, end = verb.KeysEnd(args); key < end;
         key += verb.keys.step)
      RETURN_IF_ERROR(CheckKeyRight(*user, verb, key, ClientKey(args[key])));
  }
  return OkStatus();
}

Status Evaluator::ReplyError() const {
  if (reply_memory_refused_) return Budget::RefusalError();
  service_.metrics.too_large.Add();
  return Wrong("the reply would have more than " + FormatBytes(service_.settings.max_request_size) +
               " (max-request-size): ask for less, keys by SCAN");
}

void Evaluator::Suspend(Parcel& parcel, std::size_t reply_begin, std::size_t reply_mark) {
  parcel.suspension = std::make_shared<Suspension>(
      Suspension{db_, std::exchange(snapshot_, std::nullopt), std::move(unfinished_), now_ms_,
                 reply_begin, reply_mark});
  parcel.work_class = WorkClass::kLong;
}

bool Evaluator::Run(Parcel& parcel, std::size_t planned, std::string& out) {
  const Command& command = parcel.commands()[parcel.next];
  parcel_ = &parcel;
  needs_ = parcel.work_class;
  over_budget_ = reply_memory_refused_ = false;
  const bool is_short = needs_ == WorkClass::kShort && parcel.route < Route::kChore;
  command_work_end_ = work_ + (is_short ? kShortCommandWork : LongCommandWork(service_.settings));
  if (parcel.login.Refresh(service_.users)) parcel.rights_changed = true;

  const std::shared_ptr<Suspension> resumed = std::move(parcel.suspension);
  const std::size_t begin = resumed != nullptr ? resumed->reply_begin : out.size();
  protocol::Reply reply(out, begin, parcel.dialect, service_.settings.max_request_size, this);
  if (resumed == nullptr) reply.Begin();
  const std::size_t mark = resumed != nullptr ? resumed->reply_mark : reply.mark();
  Call call(*this, parcel, parcel.next, planned, reply, mark);
  const KeyReads reads_before = key_reads_;
  Status done = parcel.rights_changed ? CheckRights(parcel) : OkStatus();
  if (done.ok())
    done = resumed != nullptr ? call.RunInSlices(std::move(resumed->task)) : call.Run();

  if (unfinished_ != nullptr && !reply.overflowed()) {
    Suspend(parcel, begin, mark);
    return false;
  }
  unfinished_.reset();
  if (needs_device_ || needs_ > parcel.work_class) {
    key_reads_ = reads_before;  // The command runs again, and counts its reads then.
    call.Undo();
    out.resize(begin);
    parcel.work_class = needs_;
    return false;
  }
  if (over_budget_) service_.metrics.too_large.Add();
  if (reply.overflowed() && command.verb != nullptr) done = ReplyError();
  if (!done.ok()) call.Fail(done.error());
  reply.End(command.id);
  NoteTime(parcel);
  parcel.work_class = WorkClass::kShort;
  parcel.next = parcel.After(parcel.next);
  return true;
}

void Evaluator::NoteTime(Parcel& parcel) {
  const Command& command = parcel.commands()[parcel.next];
  if (command.verb == nullptr) return;
  // Up to 16 equal commands are timed as one, to spare the clock; but not where one may wait.
  const bool in_pool = place_.session == nullptr && place_.turn == nullptr;
  const std::size_t next = parcel.After(parcel.next);
  if (!in_pool && next % 16 != 0 && next < parcel.commands().size() &&
      parcel.commands()[next].verb == command.verb)
    return;
  Parcel::Timing& timing = parcel.timing;
  const std::uint64_t before = std::exchange(timing.run, service_.clock.MonotonicNanos());
  const std::uint64_t nanos = timing.run - before;
  service_.metrics.Of(*command.verb).nanos.Add(nanos);
  if (nanos < timing.slowest_nanos) return;
  timing.slowest = parcel.next;
  timing.slowest_nanos = nanos;
  if (nanos > service_.settings.slow_request && in_pool && parcel.work_class == WorkClass::kShort &&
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
  const bool is_long = parcel.work_class != WorkClass::kShort;
  if (parcel.suspension != nullptr) {
    db_ = parcel.suspension->db;
    snapshot_ = std::move(parcel.suspension->snapshot);
    now_ms_ = parcel.suspension->now_ms;
  } else if (is_long ||
             (parcel.lookups() > kAhead &&
              std::any_of(parcel.commands().begin(), parcel.commands().end(), has_several_keys))) {
    snapshot_ = db_->GetSnapshot();
  }
  BeginSlice();
  const std::size_t enough =
      out.size() + std::clamp(service_.memory.left() / 16, Budget::kSmall, Parcel::kBytesMax);
  do {
    if (!Run(parcel, planned, out)) return false;
  } while (!is_long && !parcel.done() && out.size() < enough && !IsSliceOver(parcel));
  return true;
}

}  // namespace beachdb::service
