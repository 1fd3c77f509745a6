#include "service/call.h"

#include <forward_list>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/check.h"
#include "base/strings.h"
#include "base/try.h"
#include "service/errors.h"
#include "service/eviction/access_table.h"
#include "service/eviction/key_uses.h"
#include "service/expired_hashes.h"
#include "service/jobs/shard_jobs.h"
#include "service/limits/write_limit.h"
#include "service/notify/client_tracking.h"
#include "service/notify/monitors.h"
#include "service/scan_arguments.h"
#include "service/write/follow_guard.h"
#include "types/string/string.h"

namespace beachdb::service {
namespace {

// Implements Call::ForEachKey. The task stores the index of the next key, so that it can pause to
// let other connections run and continue later.
class EachKey final : public Task {
 public:
  using Visit = Result<bool> (*)(Call&, std::size_t);
  using Finish = Status (*)(Call&, std::int64_t);
  EachKey(Visit visit, Finish finish) : visit_(visit), finish_(finish) {}

  Result<bool> Run(Call& call) override {
    while (next_ < call.args.size() && !call.reply_unwanted()) {
      ASSIGN_OR_RETURN(const bool counts, visit_(call, next_++));
      count_ += counts ? 1 : 0;
      if (next_ < call.args.size() && call.ShouldYield()) return false;
    }
    RETURN_IF_ERROR(finish_(call, count_));
    return true;
  }

 private:
  const Visit visit_;
  const Finish finish_;
  std::size_t next_ = 1;
  std::int64_t count_ = 0;
};

// The arguments of a pipeline's command are stored back to back in one buffer, so their total size
// is the distance from the start of the first to the end of the last.
std::uint64_t BytesOfAdjacent(Arguments args) {
  return static_cast<std::uint64_t>(args.back().end() - args.front().begin());
}

Error EnclosedLimit(const Error& limit) {
  return LimitExceeded(limit.message() + "; the whole transaction or script was undone");
}

Change::Purpose PurposeOf(const CommandSpec& spec) {
  if (spec.has(kPops) || spec.has(kRemoves)) return Change::Purpose::kRemoval;
  return spec.has(kPushes) ? Change::Purpose::kPush : Change::Purpose::kNewData;
}

bool HasChunks(const Value& value) {
  return types::IsChunkedString({.value = value.bytes, .is_metadata = value.is_metadata});
}

bool IsExtendedMetadata(const Result<Found>& value) {
  return value.ok() && *value && (*value)->is_metadata && types::HasExtensions((*value)->bytes);
}

// Shows a script's command to the monitors. That happens with the commit, because the script may be
// undone and run again. The command is omitted if memory is scarce.
void ShowScriptCommand(const Call& script, const CommandSpec& spec, Arguments args, int database) {
  constexpr std::size_t kHookBytes = 256;
  Service& service = script.service;
  if (service.memory.left() < service.settings.client_memory / 4 * 3) return;
  std::string text = Monitors::Describe(spec, args, KeyForm::kAsSent, database, "lua");
  auto charge = std::make_shared<Charge>(service.memory);
  charge->Set(kHookBytes + text.size());
  script.AfterCommit([&service, text = std::move(text), charge = std::move(charge)] {
    service.monitors->Show(text);
  });
}

}  // namespace

Call::Call(Evaluator& evaluator, Pipeline& source_pipeline, std::size_t index, std::size_t planned,
           protocol::Reply& output_reply, std::size_t reply_mark)
    : service(evaluator.service_),
      pipeline(source_pipeline),
      command(pipeline.commands()[index]),
      args(pipeline.ArgsOf(command)),
      reply(output_reply),
      evaluator_(evaluator),
      index_(index),
      planned_(planned),
      reply_mark_(reply_mark),
      write_set_mark_(in_turn() ? writes().mark() : WriteSet::Mark()),
      write_set_bytes_at_start_(in_turn() ? writes().bytes() : 0) {}

Call::Call(Call& outer, const Command& nested_command, Arguments nested_args,
           protocol::Reply& nested_reply)
    : service(outer.service),
      pipeline(outer.pipeline),
      command(nested_command),
      args(nested_args),
      reply(nested_reply),
      evaluator_(outer.evaluator_),
      index_(outer.index_),
      planned_(Evaluator::kUnplanned),
      reply_mark_(nested_reply.mark()),
      write_set_mark_(writes().mark()),
      taken_jobs_(outer.taken_jobs_) {}

Status Call::Run() {
  if (command.spec == nullptr) return Replied(reply.Raw(args[0]));
  const Wait& wait = pipeline.wait;
  if (index_ == wait.command && wait.has_begun) {
    // The time of a wait does not count as the command's latency.
    pipeline.timing.sent = pipeline.timing.taken;
    if (wait.end != WaitEnd::kNone) return EndWait();
  }
  // The client could not use an element that it took now.
  if (index_ == wait.command && wait.end == WaitEnd::kStopping) return EndWait();
  if (wait.is_peer_lost && pipeline.WaitMsAt(index_)) return EndWait();
  // During a migration, a pop repeats one that the source has already answered.
  if ((command.spec->has(kPops) || command.spec->has(kScripting)) && shard().job_options.is_on() &&
      shard().is_following == 0)
    return RunWithReceipt();
  return RunHandler(BytesOfAdjacent(args));
}

Status Call::RunWithReceipt() {
  TakenJobs jobs(*this);
  taken_jobs_ = &jobs;
  Status done = RunHandler(BytesOfAdjacent(args));
  taken_jobs_ = nullptr;
  if (!done.ok() || reply.overflowed()) return done;
  return jobs.Finish(std::string_view(pipeline.replies).substr(reply_mark_));
}

Status Call::RunHandler(std::uint64_t arg_bytes) {
  RETURN_IF_ERROR(Spend(kEntryWork + arg_bytes + args.size() * sizeof(std::string_view)));
  if (in_turn() && shard().is_following != 0) [[unlikely]] {
    RETURN_IF_ERROR(CheckDuringMigration(*this));
  }
  Status done = command.spec->run(*this);
  work() += reply.mark() - reply_mark_;
  if (done.ok() && in_turn()) return shard().jobs->records.EndReceipt(*this);
  return done;
}

void Call::Undo() {
  if (in_turn()) writes().Rewind(write_set_mark_);
  reply.Rewind(reply_mark_);
}

void Call::Fail(const Error& error) {
  service.metrics.Of(*command.spec).failed.Add();
  service.metrics.info.AddError(error);
  LogIfDenied(*this, *command.spec, is_enclosed_ ? DenialContext::kMulti : DenialContext::kTopLevel,
              error);
  // If the failed command is a WATCH, the client may already have sent the EXEC that relies on it.
  // Mark the watch as broken, so that the EXEC aborts instead of running with unwatched keys.
  // A failed EXEC leaves it intact, because it runs again if its turn fails to commit.
  if (command.watch != nullptr && command.spec->is(Special::kWatch)) command.watch->broken = true;
  Undo();
  reply.Failure(error);
}

Status Call::RunEnclosed(Call& enclosed, std::uint64_t arg_bytes) {
  enclosed.write_set_bytes_at_start_ = write_set_bytes_at_start_;
  enclosed.is_enclosed_ = true;
  Status done = enclosed.RunHandler(arg_bytes);
  if (!done.ok() && enclosed.met_limit_) return EnclosedLimit(done.error());
  if (done.ok() && in_turn()) writes().DropOverwritten(write_set_mark_, enclosed.write_set_mark_);
  return done;
}

Status Call::RunMember(std::size_t i) {
  Call member(evaluator_, pipeline, index_ + 1 + i, planned_, reply, reply.mark());
  if (member.command.spec == nullptr) return member.Run();
  Status done = RunEnclosed(member, BytesOfAdjacent(member.args));
  if (done.ok() || EndsEnclosingCommand(done.error())) return done;
  member.Fail(done.error());
  return OkStatus();
}

Status Call::RunNested(const CommandSpec& spec, Arguments nested_args, std::uint8_t database,
                       protocol::Reply& nested_reply) {
  RETURN_IF_ERROR(CheckCommandRight(&user(), spec));
  RETURN_IF_ERROR(CheckRules(&user(), spec, nested_args, KeyForm::kAsSent));
  if (const SlotGuard& guard = evaluator_.slot_guard_; guard.is_on())
    RETURN_IF_ERROR(guard.CheckNested(spec, nested_args, database));
  std::vector<std::string_view> stored_args;  // used only if a key needs a prefix
  std::forward_list<std::string> stored_keys;
  const KeyIndexes keys = spec.KeysOf(nested_args);
  for (std::size_t i = keys.Front(); i != 0; i = keys.After(i)) {
    if (const Status fits = CheckKey(database, nested_args[i]); !fits.ok())
      return EnclosedLimit(fits.error());
    RETURN_IF_ERROR(CheckKeyRight(user(), spec, i, nested_args[i]));
    if ((pipeline.client.tracker != nullptr || pipeline.origin.wants_read_keys) &&
        IsCacheable(spec))
      RETURN_IF_ERROR(TrackUnnamedKey(*this, StoredKey(database, nested_args[i])));
    if (PrefixOf(database, nested_args[i]).empty()) continue;
    if (stored_args.empty()) stored_args.assign(nested_args.begin(), nested_args.end());
    stored_args[i] = stored_keys.emplace_front(StoredKey(database, nested_args[i]));
  }
  std::uint64_t arg_bytes = 0;
  for (const std::string_view arg : nested_args) arg_bytes += arg.size();

  if (!service.monitors->empty()) ShowScriptCommand(*this, spec, nested_args, database);
  const Command nested_command{&spec, command.id, database, command.buffered};
  Call nested(*this, nested_command, stored_args.empty() ? nested_args : stored_args, nested_reply);
  Status done = RunEnclosed(nested, arg_bytes);
  if (!done.ok()) nested.Undo();
  if (taken_jobs_ != nullptr && spec.writes()) taken_jobs_->NoteScriptWrite(nested.write_set_mark_);
  return done;
}

Status Call::Block(WaitFor wanted) {
  if (!may_block()) return Replied(reply.NullArray());
  Wait& wait = pipeline.wait;
  if (index_ == wait.command) {
    if (wait.end != WaitEnd::kNone) return EndWait();
    if (!wait.has_begun) {
      const std::size_t keys = command.spec->KeysOf(args).count();
      RETURN_IF_ERROR(Spend(keys * 4 * kEntryWork));
      RETURN_IF_ERROR(records().Hold(keys * Waiters::kBytesPerKey + wanted.memo.size()));
    }
    if (shard().waiters.NoteRetry(pipeline, wanted.retry_at_ms)) service.host.WakeTimer();
    wait.wanted = std::move(wanted);
    wait.has_begun = true;
  } else if (!command.spec->WaitMs(args)) {
    return Replied(reply.NullArray());
  }
  evaluator_.blocked_ = true;
  return OkStatus();
}

Status Call::EndWait() {
  const WaitEnd why = pipeline.wait.end;
  if (why == WaitEnd::kStopping) return TryAgain("the server is stopping");
  if (why == WaitEnd::kUnblocked)
    return InvalidArgument("UNBLOCKED client unblocked via CLIENT UNBLOCK");
  if (why == WaitEnd::kInputFull) {
    return InvalidArgument(
        "UNBLOCKED the requests after this command exceed connection-window or the client's share "
        "of client-memory: send them after its reply, or on another connection");
  }
  return Replied(reply.NullArray());
}

Status Call::Postpone(std::uint64_t nanos) {
  pipeline.evaluation.postponed_until = service.clock.MonotonicNanos() + nanos;
  return OkStatus();
}

Status Call::RunInSlices(std::unique_ptr<Task> task) {
  // Remove the work limit for a scan or a long command that runs in a worker pool. Such a command
  // pauses regularly to let other connections run, so it cannot hog the thread. Every other command
  // keeps its limit.
  const bool in_pool = !in_turn() && !evaluator_.on_event_loop();
  if (in_pool &&
      (pipeline.route == Route::kScan || pipeline.evaluation.work_class != WorkClass::kShort))
    evaluator_.command_work_end_ = UINT64_MAX;
  ASSIGN_OR_RETURN(const bool done, task->Run(*this));
  if (!done) evaluator_.unfinished_ = std::move(task);
  return OkStatus();
}

bool Call::ShouldYield() {
  if (work_max() != UINT64_MAX || work() < evaluator_.slice_work_end_) return false;
  if (evaluator_.place_.waiting == nullptr || *evaluator_.place_.waiting > 0) return true;
  evaluator_.BeginSlice();
  return false;
}

ReadPoint Call::TakeReadPoint() {
  return {db(), std::exchange(evaluator_.snapshot_, std::nullopt), evaluator_.now_ms_};
}

void Call::ReadAt(ReadPoint point) {
  CHECK(point.db == db());
  evaluator_.snapshot_ = std::move(point.snapshot);
  evaluator_.now_ms_ = point.now_ms;
  // The command must not wait for a time to be logged, because it would then run again.
  if (evaluator_.logged_ms_ != 0) evaluator_.logged_ms_ = point.now_ms;
}

Status Call::ForEachKey(Result<bool> (*visit)(Call&, std::size_t),
                        Status (*finish)(Call&, std::int64_t)) {
  return RunInSlices(std::make_unique<EachKey>(visit, finish));
}

Status Call::RequireUnboundedPool() {
  evaluator_.needs_ = WorkClass::kUnbounded;
  return pipeline.evaluation.work_class == WorkClass::kUnbounded
             ? OkStatus()
             : TryAgain("the command must run on another thread");
}

Status Call::RequireWorker() {
  if (!evaluator_.on_event_loop()) return OkStatus();
  evaluator_.needs_disk_ = true;
  return TryAgain("the command must run on another thread");
}

Status Call::Grow(Charge& charge, std::size_t more) {
  charge.CountIn(evaluator_.command_memory_);
  if (charge.Grow(more).ok()) return OkStatus();
  return Budget::RefusalError(evaluator_.MayFitLater(more, &charge));
}

Status Call::Reserve(std::size_t bytes) {
  if (writes().Reserve(bytes).ok()) [[likely]]
    return OkStatus();
  return Budget::RefusalError(evaluator_.MayFitLater(bytes, nullptr));
}

Result<std::string*> Call::NewBuffer(std::size_t bytes) {
  RETURN_IF_ERROR(Spend(bytes));
  if (in_turn()) {
    RETURN_IF_ERROR(Reserve(bytes));
    return &writes().NewBuffer();
  }
  buffer_ = std::make_unique<Buffer>(service.memory);
  RETURN_IF_ERROR(Grow(buffer_->charge, bytes));
  return &buffer_->bytes;
}

void Call::AfterCommit(std::function<void()> effect) const {
  in_turn() ? writes().AddHook({.on_commit = std::move(effect)}) : effect();
}

void Call::OnRollback(std::function<void()> undo) const {
  if (in_turn()) writes().AddHook({.on_rollback = std::move(undo)});
}

Result<std::int64_t> Call::Integer(std::size_t i) const {
  return i < args.size() ? ParseIntegerArgument(args[i]) : SyntaxError();
}

Result<std::uint8_t> Call::Database(std::size_t i) const {
  return i < args.size() ? ParseDatabase(args[i]) : SyntaxError();
}

Error Call::NoSubcommand() const {
  return InvalidArgument(
      fmt::format("unknown subcommand or wrong number of arguments for '{}'. Try {} {}",
                  EscapeBytes(args[1]), args[0], command.spec->syntax));
}

Status Call::CheckAdmin() const { return CheckAdminSubcommand(user(), *command.spec, args[1]); }

Result<Found> Call::SpendOn(Result<Found> value, types::ScanValues values) {
  if (value.ok() && *value && (values == types::ScanValues::kRead || (*value)->is_metadata))
    RETURN_IF_ERROR(Spend((*value)->bytes.size()));
  return value;
}

Result<Found> Call::GetAny(std::size_t i) {
  return SpendOn(LookUp(i, types::ScanValues::kRead), types::ScanValues::kRead);
}

Result<Found> Call::Inspect(std::size_t i) {
  return SpendOn(LookUp(i, types::ScanValues::kSkip), types::ScanValues::kSkip);
}

Result<Found> Call::Get(std::size_t i) {
  Result<Found> value = LookUp(i, types::ScanValues::kRead);
  if (value.ok() && *value && (*value)->is_metadata && !HasChunks(**value)) value = WrongType();
  return value;
}

Result<Found> Call::Find(std::string_view key) { return LookUpKey(key, types::ScanValues::kRead); }

Result<Found> Call::InspectKey(std::string_view key) {
  return LookUpKey(key, types::ScanValues::kSkip);
}

Result<Found> Call::LookUpKey(std::string_view key, types::ScanValues values) {
  RETURN_IF_ERROR(CheckSlot(key));
  Result<Found> value = SpendOn(evaluator_.ReadRecord(key, values), values);
  if (IsExtendedMetadata(value)) value = UnlessFieldsExpired(*this, key, **value);
  return value;
}

Result<types::Collection> Call::Open(std::size_t i, types::Type type) {
  ASSIGN_OR_RETURN(const Found value, Inspect(i));
  return Open(args[i], value, type);
}

Result<types::Collection> Call::Open(std::string_view key, const Found& value, types::Type type) {
  if (!value) return types::Collection(records(), key, type);
  if (!value->is_metadata) return WrongType();
  auto collection = types::Collection::Open(records(), {key, value->bytes, value->expires_at_ms});
  if (collection.ok() && collection->metadata.type != type) collection = WrongType();
  return collection;
}

Status Call::Remove(std::string_view key, const Value& value) {
  if (!value.is_metadata) return Delete(key);
  auto collection = types::Collection::Open(records(), {key, value.bytes});
  // Metadata that cannot be decoded can still be deleted. The sweeper then deletes its
  // body.
  return collection.ok() ? collection->Remove() : Delete(key);
}

Result<bool> Call::Remove(std::size_t i) {
  ASSIGN_OR_RETURN(const Found value, LookUp(i, types::ScanValues::kSkip));
  if (value) RETURN_IF_ERROR(Remove(args[i], *value));
  return value.has_value();
}

Result<bool> Call::Exists(std::size_t i) {
  ASSIGN_OR_RETURN(const Found value, LookUp(i, types::ScanValues::kSkip));
  return value.has_value();
}

Result<Found> Call::LookUp(std::size_t i, types::ScanValues values) {
  RETURN_IF_ERROR(CheckSlot(args[i]));
  const KeySpec& keys = command.spec->keys;
  // A destination comes before the other keys.
  std::size_t position = keys.has_destination && i >= command.first_key ? 1 : 0;
  if (i > command.first_key) position += (i - command.first_key) / keys.step;
  Result<Found> value =
      command.looks_up && planned_ != Evaluator::kUnplanned
          ? evaluator_.Read(args[i], planned_ + command.first_lookup + position, values)
          : evaluator_.ReadRecord(args[i], values);
  if (IsExtendedMetadata(value)) [[unlikely]] {
    const std::uint64_t first_field_ms = types::ExpiryOfHash((*value)->bytes).first_field_ms;
    value = UnlessFieldsExpired(*this, args[i], **value);
    if (value.ok() && *value && first_field_ms != 0)
      NoteExpiryOfRead(*this, args[i], first_field_ms);
  }
  if (value.ok() && command.spec->route == Route::kRead) {
    // The commands for strings lack kReadsBodies, because a plain string needs no snapshot.
    // Evaluator::Run starts a command again if it has taken one.
    if (*value && HasChunks(**value) && !in_turn() && !evaluator_.snapshot_) {
      evaluator_.snapshot_ = db()->GetSnapshot();
      evaluator_.held_from_ = Evaluator::kUnplanned;
      return TryAgain("the command must read from a snapshot");
    }
    CountRead(*value);
    if (*value && (*value)->expires_at_ms != 0)
      NoteExpiryOfRead(*this, args[i], (*value)->expires_at_ms);
    if (!*value) {
      if (Status told = Notify(kMissEvent, "keymiss", args[i]); !told.ok()) value = told.error();
    }
  }
  if (service.accesses->is_on() && value.ok() && *value && used_argument_ != i) {
    used_argument_ = static_cast<std::uint32_t>(i);
    NoteKeyRead(*this, args[i]);
  }
  return value;
}

Status CheckValueSize(Service& service, std::uint64_t bytes) {
  const std::uint64_t max = service.settings.max_value_size;
  if (bytes <= max) return OkStatus();
  service.metrics.too_large.Add();
  return InvalidArgument("string exceeds maximum allowed size of " + FormatBytes(max) +
                         " (max-value-size)");
}

Status Call::CheckValueSize(std::uint64_t bytes) const {
  return AsLimit(service::CheckValueSize(service, bytes));
}

Status Call::Put(std::string_view key, Value value) {
  if (value.expires_at_ms != 0 && value.expires_at_ms <= evaluator_.now_ms_) return Delete(key);
  if (!value.is_metadata) RETURN_IF_ERROR(CheckValueSize(value.bytes.size()));
  // The sweeper changes only what no client can see, so its writes do not concern WATCH.
  const bool is_cleanup = value.is_metadata && command.spec->name == "beach.sweep";
  return Write(
      {Change::What::kPut, key, value.bytes, value.expires_at_ms, value.is_metadata, is_cleanup});
}

Status Call::DeleteRange(int database, const KeyRange& range) {
  RETURN_IF_ERROR(user().Check(Right::kWrite, range));
  for (const KeyRange& stored : StoredRanges(database, range)) {
    if (stored.from.size() > kMaxKeySize || stored.to.size() > kMaxKeySize)
      return AsLimit(InvalidArgument("a range bound is longer than the maximum key size"));
    RETURN_IF_ERROR(Write({Change::What::kDeleteRange, stored.from, stored.to}));
  }
  return OkStatus();
}

Status Call::Write(Change change) {
  if (change.what == Change::What::kPut || change.what == Change::What::kDelete)
    RETURN_IF_ERROR(CheckSlot(change.key));
  if (writes().bytes() - write_set_bytes_at_start_ + change.value.size() >
      CommandWriteBytes(service.settings))
    return ExceedWriteLimit(*this);
  const std::size_t size = change.key.size() + change.value.size();
  RETURN_IF_ERROR(
      Spend(size + (change.what == Change::What::kDeleteRange ? kRangeDeleteWork : kEntryWork)));
  RETURN_IF_ERROR(Reserve(size + kChangeBytes));
  // A blocked pipeline can move to another node before its turn ends, so its writes must not point
  // into it.
  const bool may_share = command.spec->timeout == Timeout::kNone;
  const auto lasts = [&](std::string_view bytes) {
    return bytes.empty() || (may_share && pipeline.Holds(bytes)) || writes().IsNewestBuffer(bytes);
  };
  // A turn may rewrite one packed collection thousands of times. Only the last version stays.
  bool is_droppable = false;
  if (!lasts(change.value)) {
    RETURN_IF_ERROR(Reserve(change.value.size()));
    is_droppable = change.what == Change::What::kPut &&
                   change.value.size() > WriteSet::kSmallBytesMax &&
                   (change.is_metadata || (!is_enclosed_ && IsClientKey(change.key)));
    if (!is_droppable) change.value = writes().Keep(change.value);
  }
  if (!lasts(change.key)) {
    RETURN_IF_ERROR(Reserve(change.key.size()));
    change.key = writes().Keep(change.key);
  }
  if ((shard().keyspace_events | shard().has_expiry_index) != 0) [[unlikely]] {
    const std::size_t handlers = std::exchange(evaluator_.latest_record_, 2);
    const Status noted = NoteKeyChange(*this, change);
    evaluator_.latest_record_ = handlers;
    RETURN_IF_ERROR(noted);
  }
  if (change.purpose == Change::Purpose::kNewData)
    change.purpose = is_removal_ ? Change::Purpose::kRemoval : PurposeOf(*command.spec);
  if (writes().refuses_jobs && change.purpose == Change::Purpose::kPush && change.is_metadata &&
      PushesJob(shard().job_options.Get()->queues, *command.spec, args))
    change.purpose = Change::Purpose::kRefusedJob;
  if (service.accesses->is_on() && change.what == Change::What::kPut)
    NoteKeyWritten(*this, change.key);
  change.writer = pipeline.is_forwarded() ? pipeline.origin.writer : pipeline.connection;
  is_droppable ? writes().AddWithCopy(change) : writes().Add(change);
  return OkStatus();
}

}  // namespace beachdb::service
