#include "service/session/transaction_state.h"

#include <string_view>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "protocol/words.h"
#include "service/auth/login.h"
#include "service/command_docs.h"
#include "service/errors.h"
#include "service/write/watches.h"

namespace beachdb::service {
namespace {

// Makes the checks of a subcommand that its handler would make too late to abort the transaction.
Status CheckQueuedSubcommand(const User& user, const CommandSpec& spec, Arguments args) {
  // A command that starts with a key has no subcommands, so most commands avoid the search.
  if (spec.keys.first == 1 || args.size() < 2 || SubcommandsOf(spec).empty()) return OkStatus();
  ASSIGN_OR_RETURN(const SubcommandDoc* const doc, ResolveSubcommand(spec, args));
  return (doc->flags & kDocAdmin) != 0 ? CheckAdminSubcommand(user, spec, doc->name) : OkStatus();
}

}  // namespace

void TransactionState::Begin(UserRef user) {
  queue_ = std::make_unique<CommandQueue>(service_.memory, memory_, std::move(user));
}

void TransactionState::Reset() {
  queue_.reset();
  watch_.reset();
}

void TransactionState::NoteUser(const UserRef& user) {
  if (active() && (user == nullptr || *user != *queue_->user)) queue_->failed = true;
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
  if (locality == Locality::kChangesNode) {
    return InvalidArgument(
        fmt::format("Command not allowed inside a transaction in a cluster: '{}|{}' changes this "
                    "node, but the leader runs the transaction; send it outside MULTI",
                    spec.name, protocol::Lower(args[1])));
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

}  // namespace beachdb::service
