#include "service/evaluator.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/strings.h"
#include "base/try.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/search/index_updates.h"

namespace beachdb::service {
namespace {

std::uint32_t SkippedBytesOf(const KeyLookup& lookup) {
  static_assert(kMaxValueSize <= UINT32_MAX);
  const bool is_empty = lookup.value && lookup.value->view().empty();
  return is_empty ? static_cast<std::uint32_t>(lookup.value_size()) : 0;
}

// Lets the cache misses on the values overlap, as the engine does for those on the keys.
void PrefetchValues(std::span<const KeyLookup> lookups) {
  constexpr std::size_t kCacheLineBytes = 64, kBytesMax = 8 * kCacheLineBytes;
  for (const KeyLookup& lookup : lookups) {
    const std::string_view bytes = lookup.value ? lookup.value->view().substr(0, kBytesMax) : "";
    for (std::size_t end = bytes.size(); end > 0; end -= std::min(end, kCacheLineBytes))
      __builtin_prefetch(&bytes[end - 1]);
  }
}

// Returns whether the command may run again after its reply was discarded.
bool IsRepeatable(const CommandSpec* spec) {
  return spec != nullptr && (spec->route == Route::kRead ||
                             (spec->route == Route::kScan && !spec->is(Special::kScanNext)));
}

// Returns whether the pipeline consists of one command or one transaction.
bool HasOneRequest(const Pipeline& pipeline) {
  return pipeline.After(0) == pipeline.commands().size();
}

}  // namespace

bool HasReachedAwaitedTime(Pipeline& pipeline) {
  // A shard that has split logs no further time. The read then returns to the router.
  if (pipeline.shard->has_stopped_reads()) pipeline.evaluation.awaited_time_ms = 0;
  if (std::uint64_t& until = pipeline.evaluation.postponed_until; until != 0) {
    if (pipeline.shard->service.clock.MonotonicNanos() < until) return false;
    until = 0;
  }
  if (pipeline.evaluation.awaited_time_ms == 0) return true;
  LogView& log = pipeline.shard->log;
  // The estimate falls if it came from a wrong system clock, and the leader has corrected it.
  pipeline.evaluation.awaited_time_ms =
      std::min(pipeline.evaluation.awaited_time_ms, log.EstimatedMs());
  log.RequestTime(pipeline.evaluation.awaited_time_ms);
  if (log.NowMs() < pipeline.evaluation.awaited_time_ms) return false;
  pipeline.evaluation.awaited_time_ms = 0;
  pipeline.evaluation.has_awaited_time = true;
  return true;
}

std::size_t Evaluator::Plan(const Pipeline& pipeline) {
  const std::size_t begin = plan_.size();
  if (begin == 0 && pipeline.lookups() > 0) plan_.reserve(std::max(kLookahead, pipeline.lookups()));
  for (std::size_t i = 0; i < pipeline.lookups(); ++i) plan_.push_back(pipeline.Lookup(i));
  return begin;
}

Status Evaluator::ExceedBudget() {
  over_budget_ = true;
  if (!on_event_loop() || pipeline_->route != Route::kSession)
    needs_ = std::max(needs_, WorkClass::kLong);
  return Error(Code::kNotSupported,
               "ERR a command or transaction may process " +
                   FormatBytes(LongCommandWork(service_.settings)) +
                   " (16 times max-request-size): split it, or raise that option");
}

bool Evaluator::Allows(std::size_t reply_bytes, std::size_t capacity) {
  // Never refuse memory for the reply of SUBSCRIBE or a similar command. Such a command has already
  // changed the connection's subscriptions and cannot be undone, so it must not fail now.
  const CommandSpec* const spec = pipeline_->commands()[pipeline_->next].spec;
  const bool subscribes =
      spec != nullptr && spec->route == Route::kSession && spec->has(kSubscribed);
  if (reply_bytes <= Budget::kSmall || subscribes) return true;
  pipeline_->Account();
  Charge& charge = pipeline_->charge();
  reply_memory_refused_ = !charge.Grow(capacity).ok();
  if (!reply_memory_refused_) return true;
  reply_can_fit_ = MayFitLater(HasOneRequest(*pipeline_) ? capacity : reply_bytes, &charge);
  return false;
}

bool Evaluator::MayFitLater(std::size_t more, const Charge* refused) const {
  const std::size_t request = HasOneRequest(*pipeline_) ? pipeline_->charge().bytes() : 0;
  std::size_t needed = request + command_memory_.used;
  std::size_t written = place_.writes != nullptr ? place_.writes->reserved() : 0;
  written -= std::min(written, reserved_at_start_);
  (refused != nullptr ? needed : written) += more;
  needed += written - std::min(written, WriteSet::kFreeBytes);
  // A connection must leave as much memory free as it uses.
  if (refused != nullptr && refused->owner() != nullptr)
    needed += request + command_memory_.owned + more;
  return service_.memory.MayFitLater(needed);
}

void Evaluator::Load(std::span<KeyLookup> lookups, const LookupOptions& options,
                     std::uint64_t load_bytes_max, types::ScanValues values) {
  const std::uint64_t now_ms = logged_ms_ != 0 ? logged_ms_ : now_ms_;
  work_ += values == types::ScanValues::kRead
               ? db_->LookupBounded(lookups, options, load_bytes_max, now_ms)
               : db_->LookupKeys(lookups, options, load_bytes_max, now_ms);
}

// The answer covers the whole batch, so an unsuitable batch is replaced at a command's first key.
// All keys of that command are then still read from one state.
bool Evaluator::HeldBatchSuits(types::ScanValues values) {
  if (held_values_.value_or(values) == values) [[likely]]
    return true;
  const auto differs = [](const KeyLookup& lookup) {
    return !lookup.status.ok() || SkippedBytesOf(lookup) != 0;
  };
  if (std::any_of(held_[0].begin(), held_[0].end(), differs)) return false;
  held_values_.reset();
  return true;
}

void Evaluator::LookUp(std::string_view key, std::size_t planned, std::uint64_t load_bytes_max,
                       types::ScanValues values) {
  held_from_ = planned;
  held_values_ = values;
  const bool alone = load_bytes_max != kLookaheadBytes;
  held_[0].resize(alone ? 1 : std::min(kLookahead, plan_.size() - planned));
  for (std::size_t i = 0; i < held_[0].size(); ++i)
    held_[0][i].key = i == 0 ? key : plan_[planned + i];
  Load(held_[0], {.snapshot = snapshot(), .memory_only = on_event_loop()}, load_bytes_max, values);
  if (held_[0].size() > 1) PrefetchValues(held_[0]);
}

Found Evaluator::UnlessExpired(Value value) {
  if (value.expires_at_ms == 0 || value.expires_at_ms > now_ms_) return value;
  saw_new_expiry_ = saw_new_expiry_ || value.expires_at_ms > logged_ms_;
  return std::nullopt;
}

Found Evaluator::ValueOf(const Change& change) {
  if (change.what != Change::What::kPut) return std::nullopt;
  return UnlessExpired({change.value, change.expires_at_ms, change.is_metadata});
}

Result<Found> Evaluator::ValueOf(const KeyLookup& lookup) {
  if (!lookup.status.ok()) {
    shard_.health.NoteRead(lookup.status);
    return lookup.status.error();
  }
  if (lookup.expires_at_ms != 0 && lookup.expires_at_ms <= now_ms_) [[unlikely]] {
    if (shard_.Owns(lookup.key)) service_.expired_keys.Note(lookup.key, lookup.expires_at_ms);
  }
  if (!lookup.value) return Found();
  return UnlessExpired(
      {lookup.value->view(), lookup.expires_at_ms, lookup.marked(), SkippedBytesOf(lookup)});
}

Error Evaluator::NoteMiss(ColdRead read) {
  needs_disk_ = true;
  if (place_.writes != nullptr)
    pipeline_->evaluation.cold_read = std::make_unique<ColdRead>(std::move(read));
  return TryAgain("a record is not in memory");
}

Random& Evaluator::random() {
  return random_ ? *random_ : random_.emplace(service_.environment.Seed());
}

Result<Found> Evaluator::ReadRecord(std::string_view key, types::ScanValues values) {
  RETURN_IF_ERROR(Spend(kEntryWork));
  if (const Change* const change = FindPending(key)) return ValueOf(*change);
  return ReadStored(key, values);
}

Result<Found> Evaluator::ReadStored(std::string_view key, types::ScanValues values) {
  RETURN_IF_ERROR(Spend(kStoredLookupWork));
  KeyLookup& lookup = records_[latest_record_ ^= 1] = {key};
  // On the sequencer, a refusal must have a single cause, so only one of the two limits applies.
  const bool defers = place_.writes != nullptr && AvoidsDisk();
  const bool is_bounded = pipeline_->evaluation.work_class == WorkClass::kShort && !defers;
  Load({&lookup, 1}, {.snapshot = snapshot(), .memory_only = AvoidsDisk()},
       is_bounded ? kShortCommandWork : UINT64_MAX, values);
  if (lookup.status.ok() || lookup.status.error().code() != Code::kBusy) return ValueOf(lookup);
  return AvoidsDisk() ? NoteMiss({.from = std::string(key), .values = values})
                      : ExceedBudget().error();
}

Result<Found> Evaluator::Read(std::string_view key, std::size_t planned, types::ScanValues values) {
  RETURN_IF_ERROR(Spend(kEntryWork));
  if (const Change* const change = FindPending(key)) return ValueOf(*change);
  const bool is_held =
      planned >= held_from_ && planned - held_from_ < held_[0].size() && HeldBatchSuits(values);
  if (!is_held) {
    std::swap(held_[0], held_[1]);
    LookUp(key, planned, kLookaheadBytes, values);
  }
  // The engine refuses a lookup with kBusy in two cases: the key is not in memory and this is an
  // event loop thread, which must not wait for the disk; or the lookup would load more bytes than
  // its limit allows.
  const auto was_refused = [&] {
    const Status& status = held_[0][planned - held_from_].status;
    return !status.ok() && status.error().code() == Code::kBusy;
  };
  if (was_refused() && on_event_loop()) {
    needs_disk_ = true;
  } else if (was_refused()) {
    // Keys are looked up in batches that share one limit on loaded bytes. Other keys may have used
    // up that limit, so look this key up again on its own.
    const bool is_short = pipeline_->evaluation.work_class == WorkClass::kShort;
    if (is_held) std::swap(held_[0], held_[1]);
    LookUp(key, planned, is_short ? kShortCommandWork : UINT64_MAX, values);
    if (was_refused()) return ExceedBudget().error();
  }
  return ValueOf(held_[0][planned - held_from_]);
}

// Checks the user's permissions for the pipeline's next command again. They were already checked
// when the request arrived, but the users may have been reloaded since then.
Status Evaluator::CheckRights(const Pipeline& pipeline) const {
  const User* const user = pipeline.client.login.user.get();
  for (std::size_t i = pipeline.next; i < pipeline.After(pipeline.next); ++i) {
    const Command& command = pipeline.commands()[i];
    if (command.spec == nullptr || command.spec->has(kServerOnly)) continue;
    const CommandSpec& spec = *command.spec;
    const Arguments args = pipeline.ArgsOf(command);
    RETURN_IF_ERROR(CheckCommandRight(user, spec));
    if (user != nullptr && user->rules && !user->rules->MayStandIn(spec, args))
      RETURN_IF_ERROR(CheckRules(user, spec, args, KeyForm::kAsStored));
    const KeyIndexes keys = spec.KeysOf(args);
    for (std::size_t key = keys.Front(); key != 0; key = keys.After(key))
      RETURN_IF_ERROR(CheckKeyRight(*user, spec, key, ClientKey(args[key])));
  }
  return OkStatus();
}

Status Evaluator::ReplyError() const {
  if (reply_memory_refused_) return Budget::RefusalError(reply_can_fit_);
  service_.metrics.too_large.Add();
  return InvalidArgument("the reply would have more than " +
                         FormatBytes(service_.settings.max_request_size) +
                         " (max-request-size): request less data at once, or raise that option; "
                         "SCAN lists keys in pages");
}

void Evaluator::Suspend(Pipeline& pipeline, std::size_t reply_begin, std::size_t reply_mark) {
  pipeline.evaluation.suspension = std::make_shared<Suspension>(
      Suspension{db_, std::exchange(snapshot_, std::nullopt), std::move(unfinished_), now_ms_,
                 logged_ms_, reply_begin, reply_mark});
  pipeline.evaluation.work_class = WorkClass::kLong;
}

bool Evaluator::MustReturn(const Pipeline& pipeline) const {
  if (!shard_.has_stopped_reads() || place_.writes != nullptr) [[likely]]
    return false;
  const CommandSpec* const spec = pipeline.commands()[pipeline.next].spec;
  if (spec == nullptr || !spec->NeedsBarrier() || !(shard_.layout || pipeline.reads.data))
    return false;
  service_.NoteHazard("read-meets-seal");
  return true;
}

bool Evaluator::Run(Pipeline& pipeline, std::size_t planned, std::string& out) {
  INVARIANT(pipeline.shard == &shard_);
  const Command& command = pipeline.commands()[pipeline.next];
  // If the command has just been undone as too long, the memory of that attempt is still its own.
  const bool runs_again =
      pipeline_ == &pipeline && over_budget_ && pipeline.evaluation.work_class != WorkClass::kShort;
  if (place_.writes != nullptr && !runs_again) reserved_at_start_ = place_.writes->reserved();
  if (place_.writes != nullptr) first_change_ = place_.writes->changes().size();
  pipeline_ = &pipeline;
  needs_ = pipeline.evaluation.work_class;
  over_budget_ = reply_memory_refused_ = needs_disk_ = blocked_ = false;
  const bool is_short = needs_ == WorkClass::kShort && StartsAsShortWork(pipeline.route);
  command_work_end_ = work_ + (is_short ? kShortCommandWork : LongCommandWork(service_.settings));
  // A command that has changed its own user must still get its reply.
  if (pipeline.evaluation.user_request == nullptr && pipeline.client.login.Refresh(service_.users))
    pipeline.client.rights_changed = true;

  const std::shared_ptr<Suspension> resumed = std::move(pipeline.evaluation.suspension);
  const std::size_t begin = resumed != nullptr ? resumed->reply_begin : out.size();
  protocol::Reply reply(out, begin, pipeline.client.dialect, service_.settings.max_request_size,
                        this);
  if (resumed == nullptr) reply.Begin();
  const std::size_t mark = resumed != nullptr ? resumed->reply_mark : reply.mark();
  Call call(*this, pipeline, pipeline.next, planned, reply, mark);
  const KeyReads reads_before = key_reads_;
  Status done = pipeline.client.rights_changed ? CheckRights(pipeline) : OkStatus();
  if (shard_.layout && done.ok()) [[unlikely]] {
    if (resumed == nullptr) shard_.commands.Add();
    done =
        slot_guard_.Begin(pipeline, resumed ? SlotGuard::Start::kResumed : SlotGuard::Start::kNew);
  }
  const bool had_snapshot = snapshot_.has_value();
  if (done.ok())
    done = resumed != nullptr ? call.RunInSlices(std::move(resumed->task)) : call.Run();
  if (snapshot_ && !had_snapshot) {  // The command has found a string in chunks (see Call::LookUp).
    key_reads_ = reads_before;
    call.Undo();
    done = call.Run();
  }
  if (place_.writes != nullptr && shard_.indexes != nullptr && done.ok()) [[unlikely]] {
    done = UpdateIndexes(call);
    blocked_ = blocked_ && done.ok();
  }

  // The check follows the read, because only then is it certain which state the read has seen.
  const bool returns = !shard_.serves_reads && IsRepeatable(command.spec) && MustReturn(pipeline);
  if (returns || MustAwaitTime() || pipeline.evaluation.postponed_until != 0) {
    if (returns) pipeline.evaluation.postponed_until = 0;
    pipeline.evaluation.awaited_time_ms = !returns && MustAwaitTime() ? now_ms_ : 0;
    saw_new_expiry_ = false;
    key_reads_ = reads_before;
    unfinished_.reset();
    out.resize(begin);
    pipeline.evaluation.work_class = WorkClass::kShort;
    return false;
  }
  if (unfinished_ != nullptr && !reply.overflowed()) {
    Suspend(pipeline, begin, mark);
    return false;
  }
  unfinished_.reset();
  if (needs_disk_ || needs_ > pipeline.evaluation.work_class) {
    key_reads_ = reads_before;  // The command will run again, so discard its hit and miss counts.
    call.Undo();
    out.resize(begin);
    pipeline.evaluation.work_class = needs_;
    return false;
  }
  if (blocked_) {
    key_reads_ = reads_before;
    out.resize(begin);
    pipeline.evaluation.work_class = WorkClass::kShort;
    return false;
  }
  if (over_budget_) service_.metrics.too_large.Add();
  if (reply.overflowed() && command.spec != nullptr) done = ReplyError();
  if (!done.ok()) call.Fail(done.error());
  reply.End(command.id);
  NoteTime(pipeline);
  pipeline.evaluation.work_class = WorkClass::kShort;
  pipeline.evaluation.cold_tries = 0;
  pipeline.next = pipeline.After(pipeline.next);
  return true;
}

void Evaluator::NoteTime(Pipeline& pipeline) {
  const Command& command = pipeline.commands()[pipeline.next];
  if (command.spec == nullptr) return;
  // To save clock reads, up to 16 consecutive commands of the same kind are timed together. In a
  // worker pool each command is timed separately, because it may wait for the disk.
  const bool in_pool = !on_event_loop() && place_.writes == nullptr;
  const std::size_t next = pipeline.After(pipeline.next);
  if (!in_pool && next % 16 != 0 && next < pipeline.commands().size() &&
      pipeline.commands()[next].spec == command.spec)
    return;
  Pipeline::Timing& timing = pipeline.timing;
  const std::uint64_t before = std::exchange(timing.run, service_.clock.MonotonicNanos());
  const std::uint64_t nanos = timing.run - before;
  service_.metrics.Of(*command.spec).nanos.Add(nanos);
  if (nanos < timing.slowest_nanos) return;
  timing.slowest = pipeline.next;
  timing.slowest_nanos = nanos;
  if (nanos > service_.settings.slow_request && in_pool &&
      pipeline.evaluation.work_class == WorkClass::kShort &&
      command.first_lookup < pipeline.lookups()) {
    const auto explained = db_->Explain(pipeline.Lookup(command.first_lookup));
    timing.explanation = "The key was not in memory. Trace of a repeated lookup:\n" +
                         (explained.ok() ? explained->ToString() : explained.error().ToString());
  }
}

bool Evaluator::RunSome(Pipeline& pipeline, std::size_t planned, std::string& out) {
  if (pipeline.evaluation.suspension == nullptr && MustReturn(pipeline)) {
    pipeline.evaluation.work_class = WorkClass::kShort;
    return false;
  }
  // Returns whether the keys of one command may fall into several batches of lookups. A worker
  // repeats a lookup that its batch has refused, so there even a few keys may do so.
  const auto may_split_keys = [&] {
    return (!on_event_loop() || pipeline.lookups() > kLookahead) &&
           std::ranges::any_of(pipeline.commands(), [](const Command& command) {
             return command.looks_up && command.arg_count > 2;
           });
  };
  const bool is_long = pipeline.evaluation.work_class != WorkClass::kShort;
  // A command that starts again for a snapshot would publish its "keymiss" events twice.
  const bool reports_misses = pipeline.reads.data && (shard_.keyspace_events & kMissEvent) != 0;
  if (estimated_ms_ != 0) {
    now_ms_ = pipeline.evaluation.has_awaited_time ? logged_ms_ : estimated_ms_;
    saw_new_expiry_ = false;
  }
  if (pipeline.evaluation.suspension != nullptr) {
    prefetched_pages_.Clear();
    db_ = pipeline.evaluation.suspension->db;
    snapshot_ = std::move(pipeline.evaluation.suspension->snapshot);
    now_ms_ = pipeline.evaluation.suspension->now_ms;
    logged_ms_ = pipeline.evaluation.suspension->logged_ms;
  } else if (is_long) {
    snapshot_ = db_->GetSnapshot();
  } else if (!snapshot_ && (pipeline.reads.bodies || reports_misses || may_split_keys())) {
    // All reads of a command must see one state, so drop the keys that were looked up earlier.
    snapshot_ = db_->GetSnapshot();
    held_from_ = kUnplanned;
  }
  BeginSlice();
  const std::size_t enough =
      out.size() + std::clamp(service_.memory.left() / 16, Budget::kSmall, Pipeline::kBytesMax);
  do {
    if (!Run(pipeline, planned, out)) return false;
  } while (!is_long && !pipeline.done() && out.size() < enough && !IsSliceOver(pipeline));
  return true;
}

}  // namespace beachdb::service
