#include "service/session/transaction_state.h"

#include <algorithm>
#include <array>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "protocol/words.h"
#include "service/auth/login.h"
#include "service/auth/user_control.h"
#include "service/command_docs.h"
#include "service/errors.h"
#include "service/evaluator.h"
#include "service/session/session.h"
#include "service/stored_options.h"
#include "service/write/watches.h"

namespace beachdb::service {
namespace {

// Makes the checks of a subcommand that its handler would make too late to abort the transaction.
Status CheckQueuedSubcommand(const User& user, const CommandSpec& spec, Arguments args) {
  if (!spec.has_subcommands || args.size() < 2) return OkStatus();
  ASSIGN_OR_RETURN(const SubcommandDoc* const doc, ResolveSubcommand(spec, args));
  return (doc->flags & kDocAdmin) != 0 ? CheckAdminSubcommand(user, spec, doc->name) : OkStatus();
}

// Runs the local commands of one transaction, and writes the transaction that the leader gets.
class TransactionRewriter {
 public:
  TransactionRewriter(Shard& shard, Session& session, const Login& login, Pipeline& rewritten)
      : service_(shard.service),
        session_(session),
        rewritten_(rewritten),
        local_(session.id(), service_.memory, session.memory()) {
    local_.shard = &shard;
    local_.client.login = login;
    local_.route = Route::kSession;
    // The reply becomes an element of the reply to EXEC, so it has no frame of its own.
    local_.client.dialect =
        protocol::IsResp(session.dialect) ? session.dialect : protocol::Dialect::kUnframed;
    protocol::Reply(ok_, local_.client.dialect).Ok();
  }

  Status Rewrite(const Pipeline& queued) {
    for (const Command& command : queued.commands()) {
      const Arguments args = queued.ArgsOf(command);
      const Locality locality = LocalityOf(*command.spec, args);
      RETURN_IF_ERROR(locality == Locality::kNone ? Append(command, args)
                                                  : AppendAnswer(command, args, locality));
    }
    return OkStatus();
  }

  std::optional<bool> stale_reads() const { return stale_reads_; }

 private:
  std::string Run(const Command& command, Arguments args) {
    local_.Clear();
    local_.AddStored(command, args);
    local_.timing.run = service_.clock.MonotonicNanos();
    std::string reply;
    Evaluator(*local_.shard, {.session = &session_}, local_.shard->log.NowMs())
        .Run(local_, Evaluator::kUnplanned, reply);
    return reply;
  }

  Status AppendAnswer(const Command& command, Arguments args, Locality locality) {
    const std::string reply = Run(command, args);
    if (locality != Locality::kChangesConnection || reply != ok_) {
      const std::string_view only = reply;
      return Append({}, {&only, 1});
    }
    if (command.spec->is(Special::kReadOnly) || command.spec->is(Special::kReadWrite))
      stale_reads_ = command.spec->is(Special::kReadOnly);
    const std::string database = std::to_string(command.database);
    const std::array<std::string_view, 2> select = {"select", database};
    return Append({.spec = service_.commands.Find("select"), .database = command.database}, select);
  }

  Status Append(const Command& command, Arguments args) {
    RETURN_IF_ERROR(rewritten_.Reserve(args));
    rewritten_.AddStored(command, args);
    const std::uint64_t bytes_max = service_.settings.max_request_size;
    if (command.spec != nullptr || rewritten_.size() <= bytes_max) return OkStatus();
    service_.metrics.too_large.Add();
    return InvalidArgument("transaction is too large with the replies of this node: the limit is " +
                           FormatBytes(bytes_max) + " (max-request-size); split it");
  }

  Service& service_;
  Session& session_;
  Pipeline& rewritten_;
  Pipeline local_;
  std::string ok_;
  std::optional<bool> stale_reads_;
};

}  // namespace

void TransactionState::Begin(UserRef user) {
  queue_ = std::make_unique<CommandQueue>(service_.memory, memory_, std::move(user));
}

void TransactionState::Reset() {
  queue_.reset();
  watch_.reset();
}

void TransactionState::NoteUser(const UserRef& user) {
  if (active() && (user == nullptr || !user->HasRightsOf(*queue_->user))) queue_->failed = true;
}

const std::shared_ptr<Watch>& TransactionState::CurrentWatch(Shard& shard) {
  if (watch_ == nullptr) watch_ = shard.watches.Begin(service_.memory, memory_);
  return watch_;
}

Status TransactionState::Check(const CommandSpec& spec, Arguments args) const {
  if (spec.is(Special::kExec) && queue_->failed)
    return InvalidArgument("EXECABORT Transaction discarded because of previous errors.");
  if (spec.has(kNotQueued)) return OkStatus();
  if (spec.is(Special::kMulti) || spec.is(Special::kWatch) ||
      (!IsBatchable(spec.route) && !spec.has(kInMulti))) {
    return InvalidArgument(fmt::format("Command '{}' not allowed inside a transaction", spec.name));
  }
  RETURN_IF_ERROR(CheckQueuedSubcommand(*queue_->user, spec, args));
  if (spec.name == "client" && args.size() > 1 && protocol::Is(args[1], "reply"))
    return InvalidArgument("Command 'client|reply' not allowed inside a transaction");
  if (UserChangeOf(spec, args))
    return InvalidArgument("users cannot be changed inside a transaction: send the command alone");
  if (service_.cluster != nullptr) RETURN_IF_ERROR(CheckInCluster(spec, args));
  std::size_t bytes = queue_->commands.size();
  for (const std::string_view arg : args) bytes += arg.size();
  if (bytes <= service_.settings.max_request_size) return OkStatus();
  service_.metrics.too_large.Add();
  return InvalidArgument("transaction is too large: the limit is " +
                         FormatBytes(service_.settings.max_request_size) +
                         " (max-request-size); split it, or raise that option");
}

Status TransactionState::CheckInCluster(const CommandSpec& spec, Arguments args) const {
  // The event loop runs all local commands of a transaction at once.
  constexpr std::size_t kLocalCommandsMax = 256;
  const Locality locality = LocalityOf(spec, args);
  if (const bool saves = spec.is(Special::kStartsSave);
      saves || locality == Locality::kChangesNode) {
    return InvalidArgument(
        fmt::format("Command not allowed inside a transaction in a cluster: '{}{}' changes this "
                    "node, but the leader runs the transaction; send it outside MULTI",
                    spec.name, saves ? "" : "|" + protocol::Lower(args[1])));
  }
  if (locality == Locality::kNone || queue_->local_commands < kLocalCommandsMax) return OkStatus();
  return InvalidArgument(
      fmt::format("too many commands of the transaction concern this node: the limit is {}; send "
                  "them outside MULTI",
                  kLocalCommandsMax));
}

Status TransactionState::Reserve(Arguments args) {
  return queue_->failed ? OkStatus() : queue_->commands.Reserve(args);
}

void TransactionState::Queue(const CommandSpec& spec, Arguments args, std::uint8_t database) {
  // A failed transaction never runs, so its commands are not stored.
  if (!queue_->failed) queue_->commands.Add({.spec = &spec, .database = database}, args);
  queue_->commands.Account();
  if (service_.cluster != nullptr && LocalityOf(spec, args) != Locality::kNone)
    ++queue_->local_commands;
}

Result<std::unique_ptr<ConnectionChanges>> TransactionState::ReplaceLocalCommands(
    Shard& shard, Session& session, const Login& login) {
  auto rewritten = std::make_unique<CommandQueue>(service_.memory, memory_, queue_->user);
  rewritten->database = queue_->database;
  auto changes = AnswerLocalCommands(shard, session, login, queued(), rewritten->commands);
  if (changes.ok()) queue_ = std::move(rewritten);
  return changes;
}

void TransactionState::Fail() {
  queue_->failed = true;
  queue_->commands.Clear();
}

void TransactionState::AddExec(Command exec, Arguments args, Pipeline& pipeline) {
  const std::unique_ptr<CommandQueue> queue = std::move(queue_);
  exec.watch = std::move(watch_);
  exec.members = static_cast<std::uint32_t>(queue->commands.commands().size());
  pipeline.Add(std::move(exec), args);
  pipeline.AddAllOf(queue->commands);
}

Locality LocalityOf(const CommandSpec& spec, Arguments args) {
  if (spec.is(Special::kReadOnly) || spec.is(Special::kReadWrite))
    return Locality::kChangesConnection;
  if (spec.route != Route::kSession || spec.is(Special::kSelect) ||
      ConcernsStoredOptions(spec, args))
    return Locality::kNone;
  const auto is_any = [args](std::initializer_list<std::string_view> subcommands) {
    return args.size() > 1 &&
           std::any_of(subcommands.begin(), subcommands.end(),
                       [args](std::string_view name) { return protocol::Is(args[1], name); });
  };
  if (spec.name == "config" && is_any({"set", "resetstat"})) return Locality::kChangesNode;
  if (spec.name == "acl" && is_any({"log"}) && protocol::Is(args.back(), "reset"))
    return Locality::kChangesNode;
  if (spec.name != "client") return Locality::kReadsNode;
  if (is_any({"kill", "unblock", "pause", "unpause"})) return Locality::kChangesNode;
  if (is_any({"setname", "setinfo", "no-evict", "no-touch"})) return Locality::kChangesConnection;
  // These fail in every transaction, and the leader replies with the usual error.
  return is_any({"tracking", "caching"}) ? Locality::kNone : Locality::kReadsNode;
}

void ConnectionChanges::ApplyLabels(Clients& clients) const {
  clients.Update(labels.id, [this](ClientInfo& info) {
    info.name = labels.name;
    info.library = labels.library;
    info.library_version = labels.library_version;
    info.no_evict = labels.no_evict;
    info.no_touch = labels.no_touch;
  });
}

Result<std::unique_ptr<ConnectionChanges>> AnswerLocalCommands(Shard& shard, Session& session,
                                                               const Login& login,
                                                               const Pipeline& queued,
                                                               Pipeline& rewritten) {
  Clients& clients = shard.service.clients;
  // The commands change the labels as they run, so that later commands see them. That is undone.
  const ConnectionChanges undo{clients.InfoOf(session.id())};
  TransactionRewriter rewriter(shard, session, login, rewritten);
  const Status done = rewriter.Rewrite(queued);
  ConnectionChanges changes{clients.InfoOf(session.id()), rewriter.stale_reads()};
  undo.ApplyLabels(clients);
  RETURN_IF_ERROR(done);
  return std::make_unique<ConnectionChanges>(std::move(changes));
}

}  // namespace beachdb::service
