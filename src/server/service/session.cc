#include "service/session.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "protocol/words.h"
#include "service/watches.h"

namespace beachdb::service {
namespace {

// Returns the database that a SELECT names.
Result<std::uint8_t> SelectedBy(Arguments args) {
  const std::optional<std::int64_t> number = protocol::ParseInteger(args[1]);
  if (!number) return Wrong("value is not an integer or out of range");
  if (*number < 0 || *number >= kDatabases) return Wrong("DB index is out of range");
  return static_cast<std::uint8_t>(*number);
}

Error NoSuchVerb(Arguments args) {
  constexpr std::size_t kShown = 128;  // bytes
  std::string shown;
  for (std::size_t i = 1; i < args.size() && shown.size() < kShown; ++i)
    shown += "'" + EscapeBytes(args[i]) + "' ";
  return Wrong(fmt::format("unknown command '{}', with args beginning with: {}",
                           EscapeBytes(args[0]), shown));
}

std::size_t BytesOf(const Subscription& subscription) { return 2 * subscription.name.size() + 384; }

// Each of them may be tried at every byte of a channel, by the sequencer, while writers wait.
constexpr std::size_t kSearchingBytesMax = 4096;
std::size_t SearchingBytesOf(const Subscription& subscription) {
  const std::size_t star = subscription.name.find('*');
  return subscription.is_pattern && star != std::string::npos ? subscription.name.size() - star - 1
                                                              : 0;
}

}  // namespace

Session::Session(Service& service, std::uint64_t id, std::string address)
    : service_(service),
      id_(id),
      subscriptions_charge_(service.memory, memory_, Charge::Kind::kRetained) {
  service_.clients.Add({.id = id,
                        .address = std::move(address),
                        .since = service_.clock.MonotonicNanos(),
                        .activity = activity_});
  CurrentUser();  // This puts the user on the card, where CLIENT KILL USER looks for it.
}

Session::~Session() {
  Reset();
  service_.clients.Remove(id_);
}

void Session::Reset() {
  while (!subscriptions_.empty()) Unsubscribe(Subscription(*subscriptions_.begin()));
  transaction_.reset();
  watch_.reset();
  scans_.reset();
  if (dialect == protocol::Dialect::kResp3) dialect = protocol::Dialect::kResp2;
  buffered = login_.by_password = false;
  deadline = login_.generation = database_ = 0;
  service_.clients.Update(id_, [](ClientCard& card) { card.Reset(); });
  CurrentUser();
}

// ---- users --------------------------------------------------------------------------------------

const UserRef& Session::CurrentUser() {
  const UserRef& user = login_.user;
  if (!login_.Refresh(service_.users)) return user;
  service_.clients.Update(id_,
                          [&](ClientCard& card) { card.user = user != nullptr ? user->name : ""; });
  if (transaction_ != nullptr && (user == nullptr || *user != *transaction_->user))
    transaction_->failed = true;
  return user;
}

void Session::Certify(std::string name) {
  login_.certified_name = std::move(name);
  login_.generation = 0;
  CurrentUser();
}

const std::shared_ptr<FailedLogins>& Session::failed_logins() {
  if (failed_logins_ == nullptr)
    failed_logins_ =
        std::make_shared<FailedLogins>(FailedLogins{service_.clients.CardOf(id_).address});
  return failed_logins_;
}

Status Session::LogIn(UserRef user) {
  if (user == nullptr) {
    over = failed_logins()->too_many();
    return Wrong("WRONGPASS invalid username-password pair or user is disabled.");
  }
  login_.user = std::move(user);
  login_.by_password = true;
  login_.generation = 0;
  CurrentUser();
  return OkStatus();
}

// ---- requests -----------------------------------------------------------------------------------

Status Session::Check(const Verb* verb, Arguments args) {
  const User* const user = CurrentUser().get();
  if (verb == nullptr) return NoSuchVerb(args);
  if (const Status arity = verb->CheckArity(args); !arity.ok()) {
    if (verb->name != "exec") return arity;
    return Wrong("EXECABORT Transaction discarded because of: " + arity.error().message());
  }
  RETURN_IF_ERROR(CheckCommandRight(user, *verb));
  if (only_listens() && !verb->has(kSubscribed)) {
    return Wrong(
        fmt::format("Can't execute '{}': only (P)SUBSCRIBE / (P)UNSUBSCRIBE / PING / QUIT / RESET "
                    "are allowed in this context",
                    verb->name));
  }
  for (std::size_t i = verb->keys.first, end = verb->KeysEnd(args); i < end; i += verb->keys.step) {
    RETURN_IF_ERROR(CheckKey(NextDatabase(), args[i]));
    RETURN_IF_ERROR(CheckKeyRight(*user, *verb, i, args[i]));
  }
  if (transaction_ != nullptr) return CheckInTransaction(*verb, args);
  if (verb->name == "select") RETURN_IF_ERROR(SelectedBy(args));
  if (verb->name == "exec") return Wrong("EXEC without MULTI");
  if (verb->name == "discard") return Wrong("DISCARD without MULTI");
  return OkStatus();
}

Status Session::CheckInTransaction(const Verb& verb, Arguments args) {
  if (verb.name == "exec" && transaction_->failed) {
    return Wrong("EXECABORT Transaction discarded because of previous errors.");
  }
  if (verb.has(kNotQueued)) return OkStatus();
  if (verb.name == "multi" || verb.name == "watch" ||
      (verb.route > Route::kWrite && !verb.has(kInMulti))) {
    return Wrong(fmt::format("Command not allowed inside a transaction: '{}'", verb.name));
  }
  std::size_t bytes = transaction_->members.size();
  for (const std::string_view arg : args) bytes += arg.size();
  if (bytes <= service_.settings.max_request_size) return OkStatus();
  service_.metrics.too_large.Add();
  return Wrong("a transaction may have " + FormatBytes(service_.settings.max_request_size) +
               " (max-request-size)");
}

// These depend on no key, so they need not wait for the writes before them.
bool Session::IsAnsweredHere(const Verb& verb) const {
  if (transaction_ != nullptr) return !verb.has(kNotQueued) || verb.name == "discard";
  return verb.name == "multi" || verb.name == "unwatch" || verb.name == "select" ||
         (only_listens() && verb.name == "ping");
}

void Session::SetDatabase(std::uint8_t database) {
  if (std::exchange(database_, database) != database)
    service_.clients.Update(id_, [database](ClientCard& card) { card.database = database; });
}

bool Session::DependsOnDatabase(const Verb* verb, Arguments args) const {
  if (verb == nullptr || !verb->CheckArity(args).ok()) return false;
  if (verb->name == "multi" || verb->name == "select" || verb->name == "exec") return false;
  return transaction_ == nullptr || !transaction_->database;
}

Status Session::ReserveMemory(const Verb& verb, Arguments args, Parcel& parcel) {
  // The commands after a SELECT, MULTI or DISCARD depend on it, so it is never refused.
  if (IsAnsweredHere(verb) && (transaction_ == nullptr || verb.has(kNotQueued))) return OkStatus();
  if (transaction_ == nullptr) return parcel.Reserve(args);
  if (verb.name == "exec") return parcel.ReserveFor(transaction_->members);
  if (verb.has(kNotQueued)) return parcel.Reserve(args);
  return transaction_->failed ? OkStatus() : transaction_->members.Reserve(args);
}

bool Session::Fit(Parcel& parcel, Route route, const protocol::Request& request) {
  std::uint64_t patience = request.deadline_ms != 0 ? request.deadline_ms * kMillisecond : deadline;
  if (patience == 0)
    patience = route == Route::kChore ? kForEver : std::uint64_t{service_.settings.deadline};
  const bool unordered = request.unordered && route < Route::kPassword && transaction_ == nullptr;
  if (!parcel.commands().empty()) {
    return route <= parcel.route && patience == parcel.patience && !unordered &&
           parcel.login.user == login_.user;
  }
  if (route == Route::kWalk && scans_ == nullptr) scans_ = std::make_shared<OpenScans>();
  if (parcel.login.user != login_.user || parcel.login.generation != login_.generation ||
      parcel.login.by_password != login_.by_password)
    parcel.login = login_;
  if (route == Route::kPassword) parcel.failed_logins = failed_logins();
  parcel.scans = route == Route::kWalk ? scans_ : nullptr;
  parcel.dialect = dialect;
  parcel.route = route;
  parcel.patience = patience;
  parcel.unordered = unordered;
  parcel.closed = unordered || route > Route::kWrite;
  return true;
}

bool Session::Admit(const protocol::Request& request, Parcel& parcel) {
  const Arguments args = request.args;
  if (latest_verb_ == nullptr || !protocol::Is(args[0], latest_verb_->name))
    latest_verb_ = service_.verbs.Find(args[0]);
  const Verb* const verb = latest_verb_;
  if (parcel.commands().empty()) {
    database_undecided_ = false;
    selected_at_ = 0;
  }
  if (database_undecided_ && DependsOnDatabase(verb, args)) return false;
  Status allowed = Check(verb, args);
  const bool answered_here = !allowed.ok() || IsAnsweredHere(*verb);
  Route route = answered_here ? Route::kRead : verb->route;
  if (route == Route::kPassword && !CredentialsIn(*verb, args)) route = Route::kSession;
  if (!Fit(parcel, route, request)) return false;
  if (allowed.ok()) allowed = ReserveMemory(*verb, args, parcel);
  if (!allowed.ok() && !answered_here) {
    // A small request is refused only because of the others in its parcel.
    if (!parcel.commands().empty()) return false;
    parcel.route = Route::kRead;
    if (verb->name == "watch") CurrentWatch()->broken = true;
  }
  if (route == Route::kPassword) over = over || failed_logins()->too_many();

  activity_->NoteCommand(service_.verbs, verb, args);
  if (verb != nullptr)
    (allowed.ok() ? service_.metrics.Of(*verb).calls : service_.metrics.Of(*verb).rejected).Add();
  if (answered_here || !allowed.ok()) {
    std::string answer;
    protocol::Reply reply(answer, dialect);
    allowed.ok() ? AnswerHere(*verb, args, parcel.commands().size(), reply)
                 : Reject(verb, allowed.error(), reply);
    const std::string_view only = answer;
    parcel.Add({.id = request.id}, {&only, 1});
  } else {
    Add(*verb, request, parcel);
  }
  parcel.closed = parcel.closed || parcel.commands().size() >= Parcel::kCommandsMax ||
                  parcel.size() >= Parcel::kBytesMax;
  return true;
}

void Session::Reject(const Verb* verb, const Error& why, protocol::Reply& reply) {
  reply.Failure(why);
  if (transaction_ == nullptr) return;
  transaction_->failed = true;
  transaction_->members.Clear();
  if (verb == nullptr || verb->name != "exec") return;
  transaction_.reset();
  watch_.reset();
}

void Session::AnswerHere(const Verb& verb, Arguments args, std::size_t index,
                         protocol::Reply& reply) {
  if (transaction_ != nullptr && !verb.has(kNotQueued)) {
    if (!transaction_->failed)
      transaction_->members.Add({.verb = &verb, .database = NextDatabase()}, args);
    transaction_->members.Account();
    if (verb.name == "select" && SelectedBy(args).ok()) transaction_->database = *SelectedBy(args);
    reply.Word("QUEUED");
  } else if (verb.name == "select") {
    SetDatabase(*SelectedBy(args));
    database_undecided_ = false;
    selected_at_ = index;
    reply.Ok();
  } else if (verb.name == "ping") {
    reply.Array(2).Bytes("pong").Bytes(args.size() > 1 ? args[1] : "");
  } else if (verb.name == "multi") {
    transaction_ = std::make_unique<Transaction>(service_.memory, memory_, login_.user);
    reply.Ok();
  } else {  // DISCARD, UNWATCH
    transaction_.reset();
    watch_.reset();
    reply.Ok();
  }
}

const std::shared_ptr<Watch>& Session::CurrentWatch() {
  if (watch_ == nullptr) watch_ = service_.watches.Begin(service_.memory, memory_);
  return watch_;
}

void Session::Add(const Verb& verb, const protocol::Request& request, Parcel& parcel) {
  Command command{&verb, request.id, database_, buffered || request.buffered};
  if (verb.name == "watch") command.watch = CurrentWatch();
  if (verb.name != "exec") return parcel.Add(std::move(command), request.args);
  const std::unique_ptr<Transaction> transaction = std::move(transaction_);
  command.watch = std::move(watch_);
  command.members = static_cast<std::uint32_t>(transaction->members.commands().size());
  parcel.Add(std::move(command), request.args);
  parcel.AddAllOf(transaction->members);
  database_undecided_ =
      database_undecided_ || transaction->database.value_or(database_) != database_;
}

void Session::NoteAnswered(Parcel& parcel, std::uint64_t now) {
  if (const auto selected = std::exchange(parcel.selected, std::nullopt);
      selected && selected->command > selected_at_)
    SetDatabase(selected->database);
  activity_->NoteTransaction(transaction_ != nullptr
                                 ? std::optional(transaction_->members.commands().size())
                                 : std::nullopt);
  const std::uint64_t nanos = now - parcel.timing.sent;
  service_.metrics.latencies[static_cast<std::size_t>(parcel.route)].Add(nanos);
  if (nanos <= service_.settings.slow_request) return;
  service_.slow_log.Add(parcel, parcel.timing.slowest, TimeBreakdown(parcel, now),
                        service_.clients.CardOf(id_), nanos,
                        static_cast<std::int64_t>(service_.log.NowMs() / 1000));
}

void Session::NoteLate(const Parcel& parcel, std::size_t from, std::uint64_t sent,
                       std::uint64_t now) {
  service_.metrics.latencies[static_cast<std::size_t>(parcel.route)].Add(now - sent);
  if (now - sent <= service_.settings.slow_request) return;
  service_.slow_log.Add(parcel, from, "The request passed its deadline.\n",
                        service_.clients.CardOf(id_), now - sent,
                        static_cast<std::int64_t>(service_.log.NowMs() / 1000));
}

void Session::CloseUnusedScans(std::uint64_t now) {
  const std::uint64_t timeout = service_.settings.scan_timeout;
  if (scans_ != nullptr && now > timeout)
    service_.metrics.scans_timed_out.Add(scans_->CloseUnusedSince(now - timeout));
}

// ---- channels -----------------------------------------------------------------------------------

Status Session::Subscribe(const Subscription& subscription) {
  if (subscriptions_.contains(subscription)) return OkStatus();
  if (searching_bytes_ + SearchingBytesOf(subscription) > kSearchingBytesMax)
    return Wrong("the patterns of a connection may have 4 KiB behind their first *, together");
  RETURN_IF_ERROR(subscriptions_charge_.Grow(BytesOf(subscription)));
  searching_bytes_ += SearchingBytesOf(subscription);
  subscriptions_.insert(subscription);
  activity_->Subscriptions(subscription.is_pattern).Add();
  service_.channels.Add(subscription, id_);
  return OkStatus();
}

void Session::Unsubscribe(const Subscription& subscription) {
  if (subscriptions_.erase(subscription) == 0) return;
  activity_->Subscriptions(subscription.is_pattern).Subtract();
  searching_bytes_ -= SearchingBytesOf(subscription);
  subscriptions_charge_.Set(subscriptions_charge_.bytes() - BytesOf(subscription));
  service_.channels.Remove(subscription, id_);
}

bool Session::Wants(const Subscription& subscription, const Message& message) {
  return subscriptions_.contains(subscription) && logged_in() &&
         login_.user->May(Right::kRead, message.channel);
}

}  // namespace beachdb::service
