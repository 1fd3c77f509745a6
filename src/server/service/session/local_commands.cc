#include "service/session/local_commands.h"

#include <algorithm>
#include <array>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include "base/strings.h"
#include "base/try.h"
#include "protocol/words.h"
#include "service/errors.h"
#include "service/evaluator.h"
#include "service/notify/key_events.h"
#include "service/session/session.h"

namespace beachdb::service {
namespace {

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

Locality LocalityOf(const CommandSpec& spec, Arguments args) {
  if (spec.is(Special::kReadOnly) || spec.is(Special::kReadWrite))
    return Locality::kChangesConnection;
  if (spec.route != Route::kSession || spec.is(Special::kSelect) ||
      ConcernsEventsOption(spec, args))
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
