// Implements `beach copy` with --live, --finish, --detach or --back. A run takes these steps:
//
//   function      step
//   Connect       connects to both sides; the run returns here whenever a connection is lost
//   Admit         checks that the copy may change the target, and stops any other run
//   Subscribe     turns the events on, so that every later change names its key
//   CopyAll       copies all keys into an empty target, or else
//   Resynchronize compares all keys, and copies those that differ
//   Follow        copies the keys that the events name, with --finish only until they cease
//   Finish        runs the FinalCheck, and gives the verdict
//
// Events only keep the difference small. No verdict depends on their arrival, so the process may be
// killed at any moment.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "io/clock.h"
#include "service/time_units.h"
#include "text/numbers.h"
#include "tools/beach/interruption.h"
#include "tools/cli/consent.h"
#include "tools/live_copy/copy_target.h"
#include "tools/live_copy/event_setting.h"
#include "tools/live_copy/final_check.h"
#include "tools/live_copy/key_copier.h"
#include "tools/live_copy/live_state.h"
#include "tools/live_copy/target_watch.h"
#include "tools/live_copy/write_watch.h"
#include "tools/migrate/comparison.h"
#include "tools/migrate/migrate.h"

namespace beachdb::tools {
namespace {

bool IsTakenOver(const Error& error) {
  return error.code() == Code::kBusy && error.message().ends_with(kTakenOver);
}

bool MayPass(const Error& error) {
  return error.code() == Code::kIoError || (error.code() == Code::kBusy && !IsTakenOver(error));
}

class LiveCopy {
 public:
  LiveCopy(const CopyArguments& arguments, const TargetContext& context)
      : arguments_(arguments),
        context_(context),
        report_(context.report),
        target_(arguments.back ? NewRedisTarget(context, arguments.source)
                               : NewBeachdTarget(context)),
        copier_(source_, *target_, changed_, context.if_unsupported),
        target_watch_(*target_, context.beachd, state_) {}

  Outcome Run() {
    Outcome outcome = arguments_.detach ? Detach() : CopyAndRetry();
    report_.Erase();
    if (has_claimed_) CleanUp(outcome);
    return outcome;
  }

 private:
  using Phase = FollowPosition::Phase;

  const char* source_name() const { return arguments_.back ? "BeachDB" : "Redis"; }
  const char* target_name() const { return arguments_.back ? "Redis" : "BeachDB"; }
  const std::string& source_address() const {
    return arguments_.back ? context_.common.server : arguments_.source.address;
  }
  bool uses_events() const { return arguments_.live || arguments_.finish; }
  bool finishes() const { return arguments_.finish || !arguments_.live; }

  Outcome CopyAndRetry() {
    constexpr std::uint64_t kDoublingsMax = 5;
    for (std::string reported;;) {
      Status connected = Connect();
      // A failover or a resharding makes Connect refuse for a while.
      if (!connected.ok() && has_started_)
        connected = Error(Code::kIoError, connected.error().message());
      Outcome outcome = connected.ok() ? CopyWhileConnected() : connected.error();
      watch_.reset();
      // An address that has never worked is more likely to be wrong than to be down.
      if (outcome.ok() || !MayPass(outcome.error()) || !has_started_) return outcome;
      report_.Erase();
      const std::string& message = outcome.error().message();
      if (std::exchange(reported, message) != message || failures_ == 0)
        Say("beach", message + "; trying again");
      SystemClock().SleepNanos((100 * service::kMillisecond)
                               << std::min(failures_++, kDoublingsMax));
      RETURN_IF_ERROR(Interruption::Check());
    }
  }

  Status Connect() {
    ASSIGN_OR_RETURN(source_, arguments_.back ? RedisNodes::ConnectToBeachd(context_.common)
                                              : RedisNodes::Connect(arguments_.source));
    RETURN_IF_ERROR(CheckArePrimaries(source_));
    return target_->Connect();
  }

  Outcome CopyWhileConnected() {
    RETURN_IF_ERROR(Admit());
    watch_.emplace(source_, context_.beachd, changed_);
    if (uses_events()) RETURN_IF_ERROR(Subscribe());
    RETURN_IF_ERROR(TakeSample());
    // The final comparison finds the missed changes too.
    if (!finishes()) missed_ = "changes may have been missed while no subscription was open";
    has_started_ = true;
    if (is_new_) RETURN_IF_ERROR(CopyAll());
    RETURN_IF_ERROR(Follow());
    return Finish();
  }

  // Returns whether the source still has the data from which the target was copied.
  Result<bool> ContinuesSource(const LiveState& state, const std::string& address) {
    for (RedisNode& node : source_.all) {
      const bool is_named = !InfoField(node.info, "run_id").empty();
      if (!is_named && address != source_address()) return false;
      if (std::ranges::any_of(state.histories, [&](const auto& history) {
            return history.IsContinuedBy(node.info);
          }))
        continue;
      // A restart costs a standalone BeachDB no data, unless its directory was replaced.
      if (!IsBeachd(node.info) || !InfoField(node.info, "raft_cluster").empty() ||
          address != source_address() || state.histories.size() != 1)
        return false;
      ASSIGN_OR_RETURN(const SourceHistory now, SourceHistory::Read(node.connection, node.info));
      const std::uint64_t copied = state.histories.front().offset;
      if (copied == 0 || now.offset < copied) return false;
      return HasKeysOtherThan(source_, kCopyMarker);
    }
    return true;
  }

  // Returns whether the run must start a new copy, or an error if that would delete data.
  Result<bool> MustStartAnew(const FollowPosition& position) {
    const std::optional<LiveState> state = LiveState::Of(position);
    if (state) {
      ASSIGN_OR_RETURN(const bool continues, ContinuesSource(*state, position.source));
      if (continues) return false;
    }
    // The flag permits one deletion, because the source may lose its data days later.
    const bool may_replace = arguments_.replace && !has_started_;
    ASSIGN_OR_RETURN(const bool has_data, target_->HasData());
    // Applications may already use the target, if somebody repeats the last step of a switch.
    if (has_data && !state && arguments_.finish) {
      return Error(Code::kInvalidArgument,
                   fmt::format("{} has data, but is not the target of a live copy: the copy may "
                               "have finished already; otherwise check --back, or start a copy "
                               "without --finish",
                               target_name()));
    }
    if (may_replace) return true;
    if (!has_data && (has_started_ || position.phase != Phase::kFollowing)) return true;
    if (!state || position.source != source_address())
      return RefusedDeletion(position, source_address(), target_name());
    return Error(
        Code::kInvalidArgument,
        fmt::format("{0} no longer has the history that was copied, as after a restart or "
                    "a failover, so {1} may hold data that {0} has lost: keep the copy with "
                    "--detach, or replace it with --replace",
                    source_name(), target_name()));
  }

  Status CheckSource() {
    RETURN_IF_ERROR(CheckIsNotBeachdItself(arguments_.back ? *target_->unguarded_nodes() : source_,
                                           context_.beachd.remote()));
    RedisConnection& node = source_.all[source_.IndexOf(kCopyMarker)].connection;
    ASSIGN_OR_RETURN(const Answer marker, node.Ask({"DUMP", kCopyMarker}));
    ASSIGN_OR_RETURN(const bool has_record, arguments_.back && !context_.beachd.is_sharded()
                                                ? context_.beachd.HasRecord()
                                                : false);
    if (marker.bytes || has_record) {
      return Error(Code::kInvalidArgument,
                   fmt::format("{} is itself the target of an unfinished migration: {} --back, or "
                               "first end that migration with --finish or --detach",
                               source_name(), arguments_.back ? "remove" : "add"));
    }
    std::vector<std::string> reported_at_the_end;
    return CheckIndexes(reported_at_the_end);
  }

  Status CheckIndexes(std::vector<std::string>& gaps) {
    Consent consent(arguments_.skip_unsupported, "--skip-unsupported");
    RETURN_IF_ERROR(ReadIndexes(source_, IndexCopy::kNone, consent, gaps));
    return OkStatus();
  }

  Status Admit() {
    if (has_claimed_) {
      RETURN_IF_ERROR(target_->StorePosition());
    } else {
      // The claim stops a running copy, so it comes after all checks that may refuse this one.
      RETURN_IF_ERROR(CheckSource());
      ASSIGN_OR_RETURN(const FollowPosition found, target_->ReadPosition());
      RETURN_IF_ERROR(MustStartAnew(found));
      RETURN_IF_ERROR(target_->Claim());
      has_claimed_ = true;
      is_untouched_ = target_->position.phase == Phase::kNone;
      state_ = LiveState::Of(target_->position).value_or(LiveState());
    }
    // The check is repeated, because other clients could write until the claim.
    if (!is_new_) {
      ASSIGN_OR_RETURN(is_new_, MustStartAnew(target_->position));
    }
    // An interrupted --finish may have started some TTLs, which the comparison accepts.
    if (target_->position.phase == Phase::kFinishing) target_->position.phase = Phase::kCopying;
    const bool may_overwrite = is_new_ || (arguments_.replace && !has_started_);
    return may_overwrite ? target_watch_.Accept() : target_watch_.Check();
  }

  // Until CopyAll has emptied the target, the state must not say that it belongs to this source.
  Status StoreState() {
    FollowPosition& position = target_->position;
    if (is_new_) {
      state_.histories.clear();
      position.phase = Phase::kCopying;
    }
    position.id = state_.Encode();
    position.source = source_address();
    return target_->StorePosition();
  }

  Status Subscribe() {
    for (RedisNode& node : source_.all) {
      const auto remember = [&](const std::string& earlier) {
        state_.earlier_events[node.source.address] = earlier;
        return StoreState();
      };
      ASSIGN_OR_RETURN(
          const std::string pattern,
          EnableEvents(node.connection,
                       arguments_.back ? kEventsOfWrites : kEventsOfWritesAndExpiry, remember));
      RETURN_IF_ERROR(watch_->Subscribe(node, pattern));
    }
    return OkStatus();
  }

  // Storing the state also lets an idle run notice that another one has taken over.
  Status TakeSample() {
    ASSIGN_OR_RETURN(WriteWatch::Sample sample, watch_->TakeSample());
    sample_nanos_ = SystemClock().MonotonicNanos() + service::kSecond;
    if (!sample.silent_write.empty())
      missed_ = fmt::format("a client has run {}, which publishes no events", sample.silent_write);
    state_.histories = std::move(sample.histories);
    return StoreState();
  }

  // Copies some changed keys, and does the periodic work. Returns whether many more are waiting.
  Result<bool> Step() {
    using enum ChangedKeys::Size;
    RETURN_IF_ERROR(Interruption::Check());
    RETURN_IF_ERROR(watch_->CheckSubscriptions());
    RETURN_IF_ERROR(target_watch_.CheckIfDue());
    if (changed_.TakeOverflow()) missed_ = "more keys have changed than this command can remember";
    if (SystemClock().MonotonicNanos() >= sample_nanos_) {
      RETURN_IF_ERROR(TakeSample());
      RETURN_IF_ERROR(
          report_.LagInKeys(copier_.copied(), changed_.count(kSmall) + changed_.count(kLarge)));
    }
    return copier_.CopySomeChanged();
  }

  // Copies a page of a pass over all keys. The changed keys also get a turn, or they would
  // overflow.
  Status CopyPage(std::int64_t database, std::vector<std::string> keys) {
    RETURN_IF_ERROR(copier_.Copy(database, std::move(keys)));
    RETURN_IF_ERROR(Step());
    return OkStatus();
  }

  Status CopyAll() {
    RETURN_IF_ERROR(report_.Event(
        "copying", fmt::format("copying the keys of {} with SCAN and DUMP", source_name())));
    is_untouched_ = false;
    target_->position.skipped = 0;
    ASSIGN_OR_RETURN(const bool has_data, target_->HasData());
    if (has_data && !arguments_.replace)
      return RefusedDeletion({}, source_address(), target_name());
    if (has_data) RETURN_IF_ERROR(target_->Clear());
    is_new_ = false;
    RETURN_IF_ERROR(TakeSample());
    missed_.clear();
    std::uint64_t keys = 0;
    RETURN_IF_ERROR(ScanAllKeys(source_, [&](std::int64_t database, auto page) -> Result<bool> {
      keys += page.size();
      RETURN_IF_ERROR(CopyPage(database, std::move(page)));
      return true;
    }));
    return EndPass("copied " + Counted(keys, "key"));
  }

  Status Resynchronize() {
    RETURN_IF_ERROR(target_watch_.Check());
    RETURN_IF_ERROR(
        report_.Event("comparing", std::exchange(missed_, {}) + "; comparing all keys"));
    ASSIGN_OR_RETURN(const std::unique_ptr<Comparison> comparison, NewComparison());
    std::uint64_t count = 0;
    RETURN_IF_ERROR(comparison->CompareAll(
        [&](std::int64_t database, const KeyDifferences& differences) -> Result<bool> {
          std::vector<std::string> keys = KeysToRepair(database, differences);
          count += keys.size();
          RETURN_IF_ERROR(CopyPage(database, std::move(keys)));
          return true;
        }));
    return EndPass(fmt::format("copied {} that differed", Counted(count, "key")));
  }

  Status EndPass(const std::string& message) {
    std::vector<std::string> reported_at_the_end;
    RETURN_IF_ERROR(copier_.CopyLibraries(reported_at_the_end));
    target_->position.phase = Phase::kFollowing;
    failures_ = 0;
    return report_.Event("copied", message);
  }

  Result<std::unique_ptr<Comparison>> NewComparison() const {
    return Comparison::Connect(context_.common, arguments_.source,
                               {.likeness = KeyProber::Likeness::kAsDumped});
  }

  // Returns when it is time to finish.
  Status Follow() {
    for (bool has_caught_up = false;;) {
      if (!missed_.empty() && !finishes()) {
        RETURN_IF_ERROR(Resynchronize());
        has_caught_up = false;
      }
      ASSIGN_OR_RETURN(const bool is_behind, Step());
      if (is_behind) continue;
      if ((missed_.empty() || finishes()) && !std::exchange(has_caught_up, true)) {
        RETURN_IF_ERROR(report_.Event(
            "caught_up",
            finishes() ? fmt::format("waiting until {} receives no more writes", source_name())
                       : fmt::format("caught up; to switch, stop the applications that write to "
                                     "{}, and run this command with --finish",
                                     source_name())));
      }
      ASSIGN_OR_RETURN(const bool is_quiet, finishes() ? watch_->IsQuiet() : false);
      if (is_quiet) return OkStatus();
      // The pause lets the changes of a hot key share one copy.
      SystemClock().SleepNanos(10 * service::kMillisecond);
    }
  }

  Outcome Finish() {
    RETURN_IF_ERROR(report_.Event("comparing", "comparing all keys"));
    RETURN_IF_ERROR(target_watch_.Check());
    RETURN_IF_ERROR(copier_.CopyAllChanged());
    ASSIGN_OR_RETURN(const std::unique_ptr<Comparison> comparison, NewComparison());
    FinalCheck check(*comparison, copier_, *target_, context_.beachd);
    std::vector<std::string> gaps = watch_->unmarked();
    RETURN_IF_ERROR(check.Run(
        report_.console(), [this] { return watch_->HasEventsSinceMarks(); }, gaps));
    RETURN_IF_ERROR(CheckIndexes(gaps));
    RETURN_IF_ERROR(report_.Event(
        "compared", fmt::format("copied {} that differed", Counted(check.repaired(), "key"))));
    const auto find_other_writes = [&]() -> Result<WriteFinding> {
      if (!watch_->HasEventsSinceMarks()) return check.FindOtherWriters();
      return WriteFinding{WriteFinding::Kind::kWritten,
                          fmt::format("{} has received writes", source_name())};
    };
    const std::string success = fmt::format(
        "{1} has the same keys and functions as {0}, and {0} has received no write "
        "since a second before the comparison",
        source_name(), target_name());
    const Ending ending{.sources = watch_->marks(),
                        .if_unsupported = context_.if_unsupported,
                        .success = success,
                        .retry = "run this command again",
                        .gaps = gaps,
                        .source_name = source_name(),
                        .find_other_writes = find_other_writes};
    if (check.obstacle().empty()) return target_->Finish(ending);
    return RefuseSwitch(context_.beachd, ending, check.obstacle(), report_);
  }

  Outcome Detach() {
    RETURN_IF_ERROR(target_->Connect());
    ASSIGN_OR_RETURN(const FollowPosition found, target_->ReadPosition());
    if (!found.is_live()) {
      return Error(Code::kInvalidArgument,
                   fmt::format("{} is not the target of a live copy; check --back, or end another "
                               "migration with `beach follow --detach`",
                               target_name()));
    }
    RETURN_IF_ERROR(target_->Claim());
    has_claimed_ = true;
    state_ = LiveState::Of(target_->position).value_or(LiveState());
    RETURN_IF_ERROR(target_->Detach());
    return kExitDone;
  }

  Status RestoreEventsOf(const std::string& address, const std::string& earlier) const {
    if (arguments_.back) {
      // All nodes of a cluster share the setting, and this one may be down.
      ASSIGN_OR_RETURN(RedisNodes nodes, RedisNodes::ConnectToBeachd(context_.common));
      return RestoreEvents(nodes.all.front().connection, earlier);
    }
    ASSIGN_OR_RETURN(RedisConnection node, RedisConnection::Connect(arguments_.source.At(address)));
    return RestoreEvents(node, earlier);
  }

  // Undoes what the run no longer needs. A failure here must not hide the outcome.
  void CleanUp(const Outcome& outcome) {
    const bool is_taken_over = !outcome.ok() && IsTakenOver(outcome.error());
    const Result<FollowPosition> stored = target_->ReadPosition();
    const bool is_unfinished = !stored.ok() || stored->phase != Phase::kNone;
    if (is_taken_over && is_unfinished) return;
    const std::size_t restored = std::erase_if(state_.earlier_events, [this](const auto& entry) {
      const Status done = RestoreEventsOf(entry.first, entry.second);
      if (done.ok()) return true;
      Say("beach", fmt::format("note: set notify-keyspace-events of {} back to '{}' yourself: {}",
                               entry.first, EscapeBytes(entry.second), done.error().message()));
      return false;
    });
    // A run that has changed nothing must not leave an unfinished migration.
    const bool releases = is_untouched_ && !is_taken_over;
    Status done = releases ? target_->Release() : OkStatus();
    if (!releases && is_unfinished && restored > 0 && stored.ok()) {
      target_->position = *stored;
      done = StoreState();
    }
    if (!done.ok()) Say("beach", "note: " + done.error().message());
    if (outcome.ok() || !is_unfinished || (releases && done.ok())) return;
    Say("beach", "note: the copy is unfinished; run this command again, or give up with --detach");
  }

  const CopyArguments& arguments_;
  const TargetContext context_;
  FollowReport& report_;
  const std::unique_ptr<CopyTarget> target_;
  RedisNodes source_;
  ChangedKeys changed_;
  KeyCopier copier_;
  std::optional<WriteWatch> watch_;
  LiveState state_;
  TargetWatch target_watch_;
  std::string missed_;  // says why the events have not named all changes, if they have not
  std::uint64_t sample_nanos_ = 0;
  std::uint64_t failures_ = 0;  // the lost connections since the latest pass over all keys
  bool has_claimed_ = false;
  bool has_started_ = false;   // true once both sides have accepted this run
  bool is_new_ = false;        // true while the target holds nothing that this copy may keep
  bool is_untouched_ = false;  // true while the target is as it was before any migration
};

}  // namespace

Outcome CopyLive(const Common& common, const CopyArguments& arguments, Console& console) {
  RETURN_IF_ERROR(CheckWritableServer(common, "copy"));
  ASSIGN_OR_RETURN(FollowTarget beachd, FollowTarget::Connect(common));
  FollowReport report(common, console);
  const Interruption interruption;
  const IfUnsupported if_unsupported =
      arguments.skip_unsupported ? IfUnsupported::kSkip : IfUnsupported::kRefuse;
  return LiveCopy(arguments, {common, beachd, if_unsupported, report}).Run();
}

}  // namespace beachdb::tools
