#include "service/session/session.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "protocol/words.h"
#include "service/auth/user_control.h"
#include "service/errors.h"
#include "service/jobs/receipt_requests.h"
#include "service/jobs/repeats.h"
#include "service/notify/client_tracking.h"
#include "service/notify/monitors.h"
#include "service/scan_arguments.h"
#include "service/session/downloads.h"
#include "service/stored_options.h"
#include "service/time_units.h"
#include "service/write/watches.h"

namespace beachdb::service {
namespace {

Error NoSuchCommand(Arguments args) {
  constexpr std::size_t kShown = 128;  // bytes
  std::string shown;
  for (std::size_t i = 1; i < args.size() && shown.size() < kShown; ++i)
    shown += "'" + EscapeBytes(args[i]) + "' ";
  return InvalidArgument(fmt::format("unknown command '{}', with args beginning with: {}",
                                     EscapeBytes(args[0]), shown));
}

// Returns the error for an unknown command, or for a wrong number of arguments.
[[gnu::cold]] Error MalformedRequest(const CommandSpec* spec, Arguments args) {
  if (spec == nullptr) return NoSuchCommand(args);
  Error arity = WrongArity(spec->name);
  if (!spec->is(Special::kExec)) return arity;
  return InvalidArgument("EXECABORT Transaction discarded because of: " + arity.message());
}

[[gnu::cold]] Error ErrorAbout(const CommandSpec& spec, const char* form) {
  return InvalidArgument(fmt::format(fmt::runtime(form), spec.name));
}

// Returns whether the request is a CONFIG that must run in a turn, because of the stored options.
bool NeedsTurnForOptions(const Service& service, const CommandSpec& spec, Arguments args) {
  if (service.cluster == nullptr) return SetsStoredOption(spec, args);
  if (!ConcernsStoredOptions(spec, args)) return false;
  if (service.cluster->status()->version >= cluster::kStoredFlagsVersion) return true;
  // Before that version, each node has its own stream-idmp options.
  for (std::size_t i = 2; i < args.size(); i += protocol::Is(args[1], "set") ? 2 : 1) {
    if (protocol::Lower(args[i]).starts_with("stream")) return false;
  }
  return true;
}

// Returns whether the command needs neither the database nor the sequencer. MULTI and SELECT must
// work, because the load may end before the commands that rely on them. PING fails, as in Redis.
bool WorksDuringLoad(const CommandSpec& spec, Arguments args) {
  if (UserChangeOf(spec, args)) return false;
  if (spec.name == "config")
    return protocol::Is(args[1], "get") && !ConcernsStoredOptions(spec, args);
  for (const std::string_view name :
       {"acl",         "auth",     "beach.deadline", "beach.durability",
        "beach.order", "client",   "command",        "discard",
        "echo",        "hello",    "info",           "lastsave",
        "latency",     "monitor",  "multi",          "pubsub",
        "quit",        "readonly", "readwrite",      "reset",
        "role",        "select",   "shutdown",       "slowlog",
        "time",        "unwatch"}) {
    if (spec.name == name) return true;
  }
  return spec.name.ends_with("subscribe");
}

// Returns the number of bytes that a subscription counts against the memory budget.
std::size_t BytesOf(const Subscription& subscription) { return 2 * subscription.name.size() + 384; }

// Limits the total length of a connection's subscription patterns, counting only the bytes after
// each pattern's first '*'. Matching may compare each of those bytes with every byte of a channel
// name. It runs on the sequencer's thread, so slow matching would delay all writes.
constexpr std::size_t kWildcardBytesMax = 4096;
std::size_t WildcardBytesOf(const Subscription& subscription) {
  const std::size_t star = subscription.name.find('*');
  return subscription.kind == Subscription::Kind::kPattern && star != std::string::npos
             ? subscription.name.size() - star - 1
             : 0;
}

// Returns whether the command is SUBSCRIBE or one of its relatives. Their confirmations are push
// messages, which CLIENT REPLY does not suppress.
bool ConfirmsSubscriptions(const CommandSpec* spec) {
  return spec != nullptr && spec->name.ends_with("subscribe");
}

bool StartsTracking(const CommandSpec& spec, Arguments args) {
  return spec.route == Route::kSession && spec.name == "client" && args.size() > 2 &&
         protocol::Is(args[1], "tracking") && protocol::Is(args[2], "on");
}

// Returns whether the command is BEACH.CLUSTER STATUS. It never blocks, and an operator needs it
// most while other requests occupy the maintenance threads.
bool AsksForClusterStatus(const CommandSpec& spec, Arguments args) {
  return spec.name == "beach.cluster" && protocol::Is(args[1], "status");
}

}  // namespace

Session::Session(Service& service, std::uint64_t id, std::string address)
    : service_(service),
      id_(id),
      address_(std::move(address)),
      subscriptions_charge_(service.memory, memory_, Charge::Kind::kRetained) {
  service_.clients.Add({.id = id,
                        .address = address_,
                        .since = service_.clock.MonotonicNanos(),
                        .activity = activity_});
  // CurrentUser stores the user's name in the registry of connections as a side effect. Call it
  // now, so that CLIENT KILL USER can find this connection before it has sent a command.
  CurrentUser();
}

Session::~Session() {
  activity_->closed = 1;
  Reset();
  service_.clients.Remove(id_);
}

void Session::Reset() {
  while (!subscriptions_.empty()) Unsubscribe(Subscription(*subscriptions_.begin()));
  tracking.reset();
  SetMonitoring(false);
  replies = Replies::kOn;
  sync = {};
  transaction_.Reset();
  if (audit_ != nullptr) audit_->NoteNoWatch();
  login_.by_password = false;  // A client with a certificate falls back to the user that it names.
  login_.Invalidate();
  scans_.reset();
  service_.downloads->End(id_);
  if (dialect == protocol::Dialect::kResp3) dialect = protocol::Dialect::kResp2;
  buffered = false;
  order = Order::kDefault;
  SetStaleReads(false);
  deadline = database_ = 0;
  service_.clients.Update(id_, [](ClientInfo& info) { info.Reset(); });
  CurrentUser();
}

// ---- users --------------------------------------------------------------------------------------

void Session::RefreshLogin() {
  const UserRef before = login_.generation != 0 ? login_.user : nullptr;
  login_.Refresh(service_.users);
  const UserRef& user = login_.user;
  service_.clients.Update(id_, [&](ClientInfo& info) { info.user = user ? user->name : ""; });
  transaction_.NoteUser(user);
  if (before == nullptr || before == user || !service_.users.revision().is_by_command) return;
  const auto is_allowed = [&](const Subscription& subscription) {
    return subscription.kind == Subscription::Kind::kPattern
               ? !user->rules || user->rules->AllowsPattern(subscription.name)
               : user->MayUseChannel(Right::kRead, subscription.name);
  };
  if (user == nullptr || user->name != before->name ||
      !std::ranges::all_of(subscriptions_, is_allowed))
    closing = is_revoked_ = true;
}

void Session::SetCertifiedName(std::string name) {
  login_.certified_name = std::move(name);
  login_.Invalidate();
  CurrentUser();
}

Status Session::LogIn(UserRef user) {
  if (user == nullptr) {
    closing = failed_logins()->too_many();
    return InvalidArgument("WRONGPASS invalid username-password pair or user is disabled.");
  }
  login_.user = std::move(user);
  login_.by_password = true;
  login_.Invalidate();
  CurrentUser();
  return OkStatus();
}

const std::shared_ptr<FailedLogins>& Session::failed_logins() {
  if (failed_logins_ == nullptr)
    failed_logins_ = std::make_shared<FailedLogins>(FailedLogins{address_, id_});
  return failed_logins_;
}

// ---- requests -----------------------------------------------------------------------------------

Status Session::Check(const CommandSpec* spec, Arguments args) {
  const User* const user = CurrentUser().get();
  if (spec == nullptr || !FitsArity(spec->arity, args)) return MalformedRequest(spec, args);
  RETURN_IF_ERROR(CheckCommandRight(user, *spec));
  if (spec->has(kServerOnly)) return ErrorAbout(*spec, "only the server itself may run '{}'");
  RETURN_IF_ERROR(CheckRules(user, *spec, args, KeyForm::kAsSent));
  if (in_subscribed_mode() && !spec->has(kSubscribed)) {
    return ErrorAbout(*spec,
                      "Can't execute '{}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / "
                      "RESET are allowed in this context");
  }
  const KeyIndexes keys = spec->KeysOf(args);
  for (std::size_t i = keys.Front(); i != 0; i = keys.After(i)) {
    RETURN_IF_ERROR(CheckKey(NextDatabase(), args[i]));
    RETURN_IF_ERROR(CheckKeyRight(*user, *spec, i, args[i]));
  }
  if (transaction_.active()) return transaction_.Check(*spec, args);
  if (spec->is_plain) return OkStatus();
  if (spec->is(Special::kSelect)) RETURN_IF_ERROR(ParseDatabase(args[1]));
  if (spec->is(Special::kExec)) return InvalidArgument("EXEC without MULTI");
  if (spec->is(Special::kDiscard)) return InvalidArgument("DISCARD without MULTI");
  return OkStatus();
}

// Returns whether the session answers the command immediately, instead of passing it on to be run.
// Such commands do not access keys, so they need not wait for earlier writes.
bool Session::IsAnsweredHere(const CommandSpec& spec) const {
  if (transaction_.active()) return !spec.has(kNotQueued) || spec.is(Special::kDiscard);
  return spec.is(Special::kMulti) || spec.is(Special::kUnwatch) || spec.is(Special::kSelect) ||
         (in_subscribed_mode() && spec.is(Special::kPing));
}

void Session::SetDatabase(std::uint8_t database) {
  if (std::exchange(database_, database) != database)
    service_.clients.Update(id_, [database](ClientInfo& info) { info.database = database; });
}

void Session::SetStaleReads(bool on) {
  if (std::exchange(stale_reads_, on) == on) return;
  on ? static_cast<void>(service_.stale_readers.Add()) : service_.stale_readers.Subtract();
}

bool Session::DependsOnDatabase(const CommandSpec* spec, Arguments args) const {
  if (spec == nullptr || !spec->CheckArity(args).ok()) return false;
  if (spec->is(Special::kMulti) || spec->is(Special::kSelect) || spec->is(Special::kExec))
    return false;
  return !transaction_.selected_database();
}

Status Session::ReserveMemory(const CommandSpec& spec, Arguments args, Pipeline& pipeline) {
  if (transaction_.Queues(spec)) return transaction_.Reserve(args);
  // Commands such as SELECT, MULTI and DISCARD are never refused for lack of memory, because the
  // meaning of the following commands depends on them.
  if (IsAnsweredHere(spec)) return OkStatus();
  return spec.is(Special::kExec) ? transaction_.ReserveExec(pipeline) : pipeline.Reserve(args);
}

bool Session::Fit(Pipeline& pipeline, Route route, const CommandSpec* spec,
                  const protocol::Request& request) {
  std::uint64_t timeout = request.deadline_ms != 0 ? request.deadline_ms * kMillisecond : deadline;
  if (timeout == 0)
    timeout = route == Route::kMaintenance ? kForever : std::uint64_t{service_.settings.deadline};
  const bool unordered = request.unordered && !ChangesSession(route) && !transaction_.active();
  const bool silent = replies != Replies::kOn && !ConfirmsSubscriptions(spec);
  const bool tracked = tracking != nullptr && tracking->tracks_next();
  if (!pipeline.commands().empty()) {
    return CanJoin(route, pipeline.route) && timeout == pipeline.client.timeout && !unordered &&
           pipeline.client.login.user == login_.user && silent == pipeline.client.silent &&
           tracked == (pipeline.client.tracker != nullptr);
  }
  if (route == Route::kScan && scans_ == nullptr) scans_ = std::make_shared<OpenScans>();
  if (pipeline.client.login.user != login_.user ||
      pipeline.client.login.generation != login_.generation ||
      pipeline.client.login.by_password != login_.by_password ||
      pipeline.client.login.is_provisional != login_.is_provisional)
    pipeline.client.login = login_;
  if (route == Route::kPassword) pipeline.client.failed_logins = failed_logins();
  pipeline.shard = &service_.shard();
  pipeline.client.scans = route == Route::kScan ? scans_ : nullptr;
  pipeline.client.tracker = tracked ? tracking->tracker() : nullptr;
  pipeline.client.no_loop = tracking != nullptr && tracking->options().no_loop;
  pipeline.client.no_touch = activity_->no_touch != 0;
  pipeline.client.silent = silent;
  pipeline.client.on_cluster_port = on_cluster_port;
  pipeline.client.in_slot_order = in_slot_order();
  pipeline.client.dialect = dialect;
  pipeline.route = route;
  pipeline.client.timeout = timeout;
  pipeline.client.unordered = unordered;
  pipeline.closed = unordered || !IsBatchable(route);
  return true;
}

const CommandSpec* Session::WouldRun(const protocol::Request& request) const {
  const CommandSpec* const spec = FindEnabledCommand(service_, request.args[0]);
  const bool runs =
      spec != nullptr && FitsArity(spec->arity, request.args) && !transaction_.active();
  return runs ? spec : nullptr;
}

bool Session::Admit(const protocol::Request& request, Pipeline& pipeline) {
  const Arguments args = request.args;
  if (latest_spec_ == nullptr || !protocol::Is(args[0], latest_spec_->name))
    latest_spec_ = FindEnabledCommand(service_, args[0]);
  const CommandSpec* const spec = latest_spec_;
  if (pipeline.commands().empty()) {
    database_undecided_ = false;
    selected_at_ = 0;
    changes_.reset();
  }
  if (database_undecided_ && DependsOnDatabase(spec, args)) return false;
  Status allowed = Check(spec, args);
  if (!allowed.ok() || !spec->is_plain || HasModes() || !pipeline.HasSpaceFor(args))
    return AdmitAny(spec, std::move(allowed), request, pipeline);
  if (!Fit(pipeline, spec->route, spec, request)) return false;
  Add(*spec, request, pipeline);
  NoteAdmitted(spec, Admission::kRuns, args, pipeline, pipeline.commands().size() - 1);
  return true;
}

bool Session::HasModes() const {
  return transaction_.active() || in_subscribed_mode() || replies != Replies::kOn ||
         tracking != nullptr || service_.load.is_running || !service_.monitors->empty();
}

bool Session::AdmitAny(const CommandSpec* spec, Status allowed, const protocol::Request& request,
                       Pipeline& pipeline) {
  const Arguments args = request.args;
  if (service_.load.is_running && allowed.ok() && !WorksDuringLoad(*spec, args)) [[unlikely]] {
    allowed = Error(Code::kBusy, "LOADING Redis is loading the dataset in memory");
    // The client may already have sent a transaction that relies on this watch.
    if (spec->is(Special::kWatch)) transaction_.CurrentWatch(service_.shard())->broken = true;
  }
  const bool answered_here = !allowed.ok() || IsAnsweredHere(*spec);
  Route route = answered_here ? Route::kRead : spec->route;
  if (!answered_here && spec->timeout == Timeout::kBlockOption && spec->WaitMs(args))
    route = Route::kWrite;
  if (route == Route::kSession && NeedsTurnForOptions(service_, *spec, args)) route = Route::kWrite;
  if (route == Route::kSession && UserChangeOf(*spec, args)) route = Route::kScan;
  // Each node of a cluster writes its own file.
  if (route == Route::kWrite && spec->is(Special::kStartsSave) && service_.cluster != nullptr)
    route = Route::kSession;
  if (route == Route::kPassword && !CredentialsIn(*spec, args)) route = Route::kSession;
  if (route == Route::kMaintenance && AsksForClusterStatus(*spec, args)) route = Route::kSession;
  if (route == Route::kScan && DropsReceipt(*spec, args)) route = Route::kWrite;
  const bool needs_preparation =
      transaction_.has_local_commands() && !answered_here && spec->is(Special::kExec);
  if (needs_preparation && !pipeline.commands().empty()) return false;
  if (!Fit(pipeline, route, spec, request)) return false;
  if (needs_preparation) allowed = PrepareExec(*spec, args, pipeline);
  if (allowed.ok()) allowed = ReserveMemory(*spec, args, pipeline);
  if (!allowed.ok() && !answered_here) {
    // The memory budget has no space for this request. If the pipeline already has commands, return
    // false, so that the caller runs them and then retries with an empty pipeline. An empty
    // pipeline always accepts a small request.
    if (!pipeline.commands().empty()) return false;
    pipeline.route = Route::kRead;
    if (spec->is(Special::kWatch)) transaction_.CurrentWatch(*pipeline.shard)->broken = true;
  }
  if (route == Route::kPassword) closing = closing || failed_logins()->too_many();

  const std::size_t index = pipeline.commands().size();
  const bool runs = allowed.ok() && !transaction_.Queues(*spec);
  if (answered_here || !allowed.ok()) {
    std::string answer;
    protocol::Reply reply(answer, dialect);
    allowed.ok() ? AnswerHere(*spec, args, index, reply) : Reject(spec, allowed.error(), reply);
    const std::string_view only = answer;
    pipeline.Add({.id = request.id}, {&only, 1});
  } else {
    Add(*spec, request, pipeline);
  }
  pipeline.Account();
  if (runs && !service_.monitors->empty() && !needs_preparation)
    ShowToMonitors(*spec, args, pipeline, index + 1);
  using enum Admission;
  NoteAdmitted(spec, runs ? kRuns : allowed.ok() ? kQueued : kRejected, args, pipeline, index);
  if (replies == Replies::kSkipNext || tracking != nullptr) AdvanceModes(spec, pipeline);
  return true;
}

inline void Session::NoteAdmitted(const CommandSpec* spec, Admission admission, Arguments args,
                                  Pipeline& pipeline, std::size_t index) {
  activity_->NoteCommand(service_.commands, spec, args);
  if (spec != nullptr) {
    auto& counts = service_.metrics.Of(*spec);
    (admission == Admission::kRejected ? counts.rejected : counts.calls).Add();
  }
  if (audit_ != nullptr) {
    if (admission == Admission::kRuns) audit_->NoteRequest(*spec, pipeline, index);
    if (!is_watching()) audit_->NoteNoWatch();
  }
  if (pipeline.commands().size() >= Pipeline::kCommandsMax ||
      pipeline.size() >= Pipeline::kBytesMax)
    pipeline.closed = true;
}

void Session::AdvanceModes(const CommandSpec* spec, Pipeline& pipeline) {
  if (replies == Replies::kSkipNext) replies = Replies::kOn;
  if (tracking == nullptr || transaction_.active()) return;
  if (spec == nullptr || spec->name != "client") tracking->has_caching_command = false;
  // Invalidations wait for the replies of tracked reads, so no read may follow a blocking command.
  if (spec != nullptr && spec->timeout != Timeout::kNone) pipeline.closed = true;
}

void Session::ShowToMonitors(const CommandSpec& spec, Arguments args, const Pipeline& pipeline,
                             std::size_t from) {
  using enum KeyForm;
  Monitors& monitors = *service_.monitors;
  for (std::size_t i = from; i < pipeline.commands().size(); ++i) {
    const Command& member = pipeline.commands()[i];
    monitors.Show(Monitors::Describe(*member.spec, pipeline.ArgsOf(member), kAsStored,
                                     member.database, address_));
  }
  monitors.Show(Monitors::Describe(spec, args, kAsSent, database_, address_));
}

Status Session::PrepareExec(const CommandSpec& exec, Arguments args, Pipeline& pipeline) {
  // Show the commands now, while they are still those that the client has sent.
  if (!service_.monitors->empty()) ShowToMonitors(exec, args, transaction_.queued(), 0);
  // With no other transaction in the pipeline, Pipeline::outcome.selected says that this one has
  // committed.
  pipeline.closed = true;
  ASSIGN_OR_RETURN(
      changes_, transaction_.ReplaceLocalCommands(*pipeline.shard, *this, pipeline.client.login));
  return OkStatus();
}

void Session::SetMonitoring(bool on) {
  if (std::exchange(monitors_, on) == on) return;
  on ? service_.monitors->Add(id_) : service_.monitors->Remove(id_);
  service_.clients.Update(id_, [on](ClientInfo& info) { info.monitors = on; });
}

void Session::Reject(const CommandSpec* spec, const Error& why, protocol::Reply& reply) {
  reply.Failure(why);
  service_.metrics.info.AddError(why);
  LogIfDenied(service_, id_, login_.user.get(), spec,
              transaction_.active() ? DenialContext::kMulti : DenialContext::kTopLevel, why);
  if (!transaction_.active()) return;
  spec != nullptr && spec->is(Special::kExec) ? transaction_.Reset() : transaction_.Fail();
}

void Session::AnswerHere(const CommandSpec& spec, Arguments args, std::size_t index,
                         protocol::Reply& reply) {
  if (transaction_.Queues(spec)) {
    transaction_.Queue(spec, args, NextDatabase());
    if (spec.is(Special::kSelect) && ParseDatabase(args[1]).ok())
      transaction_.Select(*ParseDatabase(args[1]));
    reply.Word("QUEUED");
  } else if (spec.is(Special::kSelect)) {
    SetDatabase(*ParseDatabase(args[1]));
    database_undecided_ = false;
    selected_at_ = index;
    reply.Ok();
  } else if (spec.is(Special::kPing)) {
    reply.Array(2).Bytes("pong").Bytes(args.size() > 1 ? args[1] : "");
  } else if (spec.is(Special::kMulti)) {
    transaction_.Begin(login_.user);
    reply.Ok();
  } else {  // The command is DISCARD or UNWATCH.
    transaction_.Reset();
    reply.Ok();
  }
}

inline void Session::Add(const CommandSpec& spec, const protocol::Request& request,
                         Pipeline& pipeline) {
  Command command{&spec, request.id, database_, buffered || request.buffered};
  if (spec.has(kPops)) has_popped_ = true;
  if (spec.NeedsBarrier()) {
    pipeline.reads.data = true;
    pipeline.reads.bodies = pipeline.reads.bodies || spec.has(kReadsBodies);
    // A stale read after WATCH could miss a write that the watch does not report either.
    pipeline.reads.latest = pipeline.reads.latest || !stale_reads_ || transaction_.is_watching();
  }
  spec.is_plain ? pipeline.Add(std::move(command), request.args)
                : AddSpecial(std::move(command), request, pipeline);
}

void Session::AddSpecial(Command command, const protocol::Request& request, Pipeline& pipeline) {
  const CommandSpec& spec = *command.spec;
  if (spec.is(Special::kReadOnly) || spec.is(Special::kReadWrite))
    SetStaleReads(spec.is(Special::kReadOnly));
  // A follower must first catch up, or it would send invalidations for earlier writes.
  if (!stale_reads_ && StartsTracking(spec, request.args)) pipeline.reads.latest = true;
  // It must also deliver the earlier messages before it takes a new subscriber.
  if (ConfirmsSubscriptions(&spec) && !spec.name.ends_with("unsubscribe"))
    pipeline.reads.latest = true;
  // The save is requested at the commit, and a later INFO must already show it.
  if (spec.is(Special::kStartsSave)) pipeline.closed = true;
  if (spec.is(Special::kWatch)) command.watch = transaction_.CurrentWatch(*pipeline.shard);
  if (!spec.is(Special::kExec)) return pipeline.Add(std::move(command), request.args);
  database_undecided_ = database_undecided_ || NextDatabase() != database_;
  transaction_.AddExec(std::move(command), request.args, pipeline);
}

void Session::NoteAnswered(Pipeline& pipeline, std::uint64_t now) {
  if (changes_ != nullptr && pipeline.outcome.selected) {
    changes_->ApplyLabels(service_.clients);
    SetStaleReads(changes_->stale_reads.value_or(stale_reads_));
  }
  if (const auto selected = std::exchange(pipeline.outcome.selected, std::nullopt);
      selected && selected->command > selected_at_)
    SetDatabase(selected->database);
  if (pipeline.done() && audit_ != nullptr) audit_->NoteEnd(pipeline);
  activity_->NoteTransaction(transaction_.queued_count());
  const std::uint64_t nanos = now - pipeline.timing.sent;
  service_.metrics.latencies[static_cast<std::size_t>(pipeline.route)].Add(nanos);
  if (nanos <= service_.settings.slow_request) return;
  service_.slow_log.Add(pipeline, pipeline.timing.slowest, TimeBreakdown(pipeline, now),
                        service_.clients.InfoOf(id_), nanos, SlowLogSecond(service_));
}

void Session::NoteLate(const Pipeline& pipeline, std::size_t from, std::uint64_t sent,
                       std::uint64_t now) {
  if (audit_ != nullptr) audit_->NoteEnd(pipeline);
  service_.metrics.latencies[static_cast<std::size_t>(pipeline.route)].Add(now - sent);
  if (now - sent <= service_.settings.slow_request) return;
  service_.slow_log.Add(pipeline, from, "The request passed its deadline.\n",
                        service_.clients.InfoOf(id_), now - sent, SlowLogSecond(service_));
}

// Workers such as Celery's exit when a command fails, but they reconnect after a lost
// connection, which is what they get from a Redis that stops.
bool Session::CloseInsteadOfFailing(const Pipeline& pipeline, std::size_t index) {
  if (!protocol::IsResp(pipeline.client.dialect)) return false;
  for (std::size_t i = 0; i < index; i = pipeline.After(i)) {
    if (!IsSafeToRepeat(pipeline, i)) return false;
  }
  closing = true;
  return true;
}

void Session::CloseUnusedScans(std::uint64_t now) {
  if (scans_ != nullptr && service_.cluster != nullptr)
    scans_->CloseUnlessOn(service_.shard().db.Current().get());
  const std::uint64_t timeout = service_.settings.scan_timeout;
  if (scans_ != nullptr && now > timeout)
    service_.metrics.scans_timed_out.Add(scans_->CloseUnusedSince(now - timeout));
}

// ---- channels -----------------------------------------------------------------------------------

Status Session::Subscribe(const Subscription& subscription) {
  if (subscriptions_.contains(subscription)) return OkStatus();
  if (wildcard_bytes_ + WildcardBytesOf(subscription) > kWildcardBytesMax)
    return InvalidArgument(
        "subscription patterns are too long: the limit is 4 KiB per connection, counted after each "
        "pattern's first '*'");
  RETURN_IF_ERROR(subscriptions_charge_.Grow(BytesOf(subscription)));
  wildcard_bytes_ += WildcardBytesOf(subscription);
  subscriptions_.insert(subscription);
  activity_->Subscriptions(subscription.kind).Add();
  const Channels::Outcome added = service_.channels.Add(subscription, id_);
  if (added.wants_more) service_.WakeObservers();
  AwaitChange(added.change);
  return OkStatus();
}

void Session::AwaitChange(std::uint64_t number) {
  if (number != 0) awaited_change = {number, service_.clock.MonotonicNanos() + kSecond};
}

void Session::Unsubscribe(const Subscription& subscription) {
  if (subscriptions_.erase(subscription) == 0) return;
  activity_->Subscriptions(subscription.kind).Subtract();
  wildcard_bytes_ -= WildcardBytesOf(subscription);
  subscriptions_charge_.Set(subscriptions_charge_.bytes() - BytesOf(subscription));
  AwaitChange(service_.channels.Remove(subscription, id_).change);
}

bool Session::Wants(const Subscription& subscription, const Message& message) {
  return subscriptions_.contains(subscription) && logged_in() &&
         login_.user->MayUseChannel(Right::kRead, message.channel) &&
         !(on_cluster_port &&
           service_.led_shards.IsEventOfOtherNode(message.channel, message.text));
}

}  // namespace beachdb::service
