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

constexpr int kFailedLoginsMax = 10;

Error NoSuchVerb(Arguments args) {
  constexpr std::size_t kShown = 128;  // bytes
  std::string shown;
  for (std::size_t i = 1; i < args.size() && shown.size() < kShown; ++i)
    shown += "'" + EscapeBytes(args[i]) + "' ";
  return Wrong(fmt::format("unknown command '{}', with args beginning with: {}",
                           EscapeBytes(args[0]), shown));
}

std::size_t BytesOf(const Subscription& subscription) {
  return 2 * (subscription.name.size() + 128);
}

// Each of them may be tried at every byte of a channel, by the sequencer, while writers wait.
constexpr std::size_t kSearchingBytesMax = 4096;
std::size_t SearchingBytesOf(const Subscription& subscription) {
  const std::size_t star = subscription.name.find('*');
  return subscription.is_pattern && star != std::string::npos ? subscription.name.size() - star - 1
                                                              : 0;
}

}  // namespace

std::optional<Credentials> CredentialsIn(const Verb& verb, Arguments args) {
  if (verb.name == "auth") return Credentials{args.size() > 2 ? args[1] : "default", args.back()};
  for (std::size_t i = 2; i + 2 < args.size(); i += 2) {
    if (protocol::Is(args[i], "auth")) return Credentials{args[i + 1], args[i + 2]};
  }
  return std::nullopt;
}

Session::Session(Service& service, std::uint64_t id, std::string address)
    : service_(service), id_(id), subscriptions_charge_(service.memory) {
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
  buffered = by_password_ = false;
  deadline = users_generation_ = database_ = 0;
  service_.clients.Update(id_, [](ClientCard& card) { card.Reset(); });
  CurrentUser();
}

// ---- users --------------------------------------------------------------------------------------

// After a reload a user has the new rights, and who has lost the password is nobody.
const UserRef& Session::CurrentUser() {
  const std::uint64_t generation = service_.users.generation();
  if (std::exchange(users_generation_, generation) == generation) return user_;
  const UserRef same = by_password_ ? service_.users.Find(user_->name) : nullptr;
  by_password_ = same != nullptr && !same->password_hash.empty() &&
                 same->password_hash == user_->password_hash;
  user_ = by_password_ ? same : service_.users.WithoutPassword(certified_name_);
  service_.clients.Update(
      id_, [this](ClientCard& card) { card.user = user_ != nullptr ? user_->name : ""; });
  if (transaction_ != nullptr && (user_ == nullptr || *user_ != *transaction_->user))
    transaction_->failed = true;
  return user_;
}

void Session::Certify(std::string name) {
  certified_name_ = std::move(name);
  users_generation_ = 0;
  CurrentUser();
}

Status Session::LogIn(UserRef user) {
  if (user == nullptr) {
    service_.metrics.logins_failed.Add();
    if (failed_logins_ == 0)
      service_.logger.Warning("a wrong password from " + service_.clients.CardOf(id_).address);
    over = ++failed_logins_ >= kFailedLoginsMax;
    return Wrong("WRONGPASS invalid username-password pair or user is disabled.");
  }
  user_ = std::move(user);
  by_password_ = true;
  users_generation_ = 0;
  CurrentUser();
  return OkStatus();
}

// ---- requests -----------------------------------------------------------------------------------

Status Session::Check(const Verb* verb, Arguments args) {
  const User* const user = CurrentUser().get();
  if (verb == nullptr) return NoSuchVerb(args);
  RETURN_IF_ERROR(verb->CheckArity(args));
  if (user == nullptr && !verb->has(kBeforeLogin)) return Wrong("NOAUTH Authentication required.");
  if ((verb->has(kAdmin) && !user->admin) ||
      (verb->has(kSeesAll) && !user->May(Right::kRead, ""))) {
    return Wrong(fmt::format("NOPERM User {} has no permissions to run the '{}' command",
                             user->name, verb->name));
  }
  if (only_listens() && !verb->has(kSubscribed)) {
    return Wrong(
        fmt::format("Can't execute '{}': only (P)SUBSCRIBE / (P)UNSUBSCRIBE / PING / QUIT / RESET "
                    "are allowed in this context",
                    verb->name));
  }
  for (std::size_t i = verb->keys.first, end = verb->KeysEnd(args); i < end; i += verb->keys.step) {
    RETURN_IF_ERROR(
        CheckKey(transaction_ != nullptr ? transaction_->database : database_, args[i]));
    const bool writes = verb->writes() && (i > 1 || !verb->has(kKeepsSource));
    RETURN_IF_ERROR(user->Check(writes ? Right::kWrite : Right::kRead, args[i]));
  }
  if (transaction_ != nullptr) return CheckInTransaction(*verb, args);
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
  if (bytes > Budget::kSmall && service_.memory.left() == 0) return service_.memory.Refusal();
  if (bytes <= service_.settings.max_request_size) return OkStatus();
  service_.metrics.too_large.Add();
  return Wrong("a transaction may have " + FormatBytes(service_.settings.max_request_size) +
               " (max-request-size)");
}

// These depend on no key, so they need not wait for the writes before them.
bool Session::IsAnsweredHere(const Verb& verb) const {
  if (transaction_ != nullptr) return !verb.has(kNotQueued) || verb.name == "discard";
  return verb.name == "multi" || verb.name == "unwatch" || (only_listens() && verb.name == "ping");
}

bool Session::Fit(Parcel& parcel, Route route, const protocol::Request& request) {
  std::uint64_t patience = request.deadline_ms != 0 ? request.deadline_ms * kMillisecond : deadline;
  if (patience == 0)
    patience = route == Route::kChore ? kForEver : std::uint64_t{service_.settings.deadline};
  const bool unordered = request.unordered && route < Route::kPassword && transaction_ == nullptr;
  if (!parcel.commands().empty()) {
    return route <= parcel.route && patience == parcel.patience && !unordered &&
           parcel.user == user_;
  }
  if (route == Route::kWalk && scans_ == nullptr) scans_ = std::make_shared<OpenScans>();
  if (parcel.user != user_) parcel.user = user_;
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
    latest_verb_ = FindVerb(args[0]);
  const Verb* const verb = latest_verb_;
  const Status allowed = Check(verb, args);
  const bool answered_here = !allowed.ok() || IsAnsweredHere(*verb);
  Route route = answered_here ? Route::kRead : verb->route;
  if (route == Route::kPassword && !CredentialsIn(*verb, args)) route = Route::kSession;
  if (!Fit(parcel, route, request)) return false;

  activity_->NoteCommand(verb, args);
  if (verb != nullptr)
    (allowed.ok() ? service_.metrics.Of(*verb).calls : service_.metrics.Of(*verb).rejected).Add();
  if (answered_here) {
    std::string answer;
    protocol::Reply reply(answer, dialect);
    allowed.ok() ? AnswerHere(*verb, args, reply) : Reject(verb, allowed.error(), reply);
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

void Session::AnswerHere(const Verb& verb, Arguments args, protocol::Reply& reply) {
  if (transaction_ != nullptr && !verb.has(kNotQueued)) {
    if (!transaction_->failed)
      transaction_->members.Add({.verb = &verb, .database = transaction_->database}, args);
    transaction_->members.Account();
    const std::int64_t selected =
        verb.name == "select" ? protocol::ParseInteger(args[1]).value_or(-1) : -1;
    if (selected >= 0 && selected < kDatabases) {
      transaction_->database = static_cast<std::uint8_t>(selected);
      transaction_->selects = true;
    }
    reply.Word("QUEUED");
  } else if (verb.name == "ping") {
    reply.Array(2).Bytes("pong").Bytes(args.size() > 1 ? args[1] : "");
  } else if (verb.name == "multi") {
    transaction_ = std::make_unique<Transaction>(service_.memory, user_, database_);
    reply.Ok();
  } else {  // DISCARD, UNWATCH
    transaction_.reset();
    watch_.reset();
    reply.Ok();
  }
}

void Session::Add(const Verb& verb, const protocol::Request& request, Parcel& parcel) {
  Command command{&verb, request.id, database_, buffered || request.buffered};
  if (verb.name == "watch") {
    if (watch_ == nullptr) watch_ = std::make_shared<Watch>(service_.memory);
    command.watch = watch_;
  }
  if (verb.name != "exec") return parcel.Add(std::move(command), request.args);
  const std::unique_ptr<Transaction> transaction = std::move(transaction_);
  command.watch = std::move(watch_);
  command.members = static_cast<std::uint32_t>(transaction->members.commands().size());
  parcel.Add(std::move(command), request.args);
  parcel.AddAllOf(transaction->members);
  parcel.closed = transaction->selects;  // which database follows depends on whether it runs
}

void Session::NoteAnswered(Parcel& parcel, std::uint64_t now) {
  if (parcel.selected) {
    database_ = *std::exchange(parcel.selected, std::nullopt);
    service_.clients.Update(id_, [this](ClientCard& card) { card.database = database_; });
  }
  activity_->NoteTransaction(transaction_ != nullptr
                                 ? std::optional(transaction_->members.commands().size())
                                 : std::nullopt);
  const std::uint64_t nanos = now - parcel.timing.sent;
  service_.metrics.latencies[static_cast<std::size_t>(parcel.route)].Add(nanos);
  if (nanos <= service_.settings.slow_request) return;
  service_.slow_log.Add(parcel, service_.clients.CardOf(id_), now,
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

void Session::Hear(const Subscription& subscription, const Message& message, std::string& out) {
  if (!subscriptions_.contains(subscription) || !logged_in() ||
      !user_->May(Right::kRead, message.channel))
    return;
  protocol::Reply reply(out, dialect);
  subscription.is_pattern ? reply.Push(4).Bytes("pmessage").Bytes(subscription.name)
                          : reply.Push(3).Bytes("message");
  reply.Bytes(message.channel).Bytes(message.text);
}

}  // namespace beachdb::service
