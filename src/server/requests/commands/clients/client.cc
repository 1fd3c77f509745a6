// Implements CLIENT, which lists, configures, pauses and closes connections.
#include "commands/clients/client.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "beachdb/result.h"
#include "commands/clients/other_nodes.h"
#include "commands/option_parser.h"
#include "commands/subcommands.h"
#include "commands/table.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/notify/client_tracking.h"
#include "service/session/client_actions.h"
#include "service/session/session.h"
#include "service/time_units.h"

namespace beachdb::service {
namespace {

using cluster::ClientAction;

std::uint64_t SecondsSince(std::uint64_t then, std::uint64_t now) {
  return (now - std::min(now, then)) / kSecond;
}

// The filter of CLIENT LIST and CLIENT KILL. A connection must meet all conditions that are set.
struct ClientFilter : cluster::ClientConditions {
  bool Matches(const ClientInfo& info, std::uint64_t now) const {
    return info.id != skipped_id && MeetsConditions(info, *this, now);
  }

  std::set<std::uint64_t> ids = {};  // If the set is empty, every ID matches.
  std::optional<std::uint64_t> skipped_id = {};
};

Result<ClientFilter::Type> ClientTypeAt(const Call& call, std::size_t i) {
  if (call.Is(i, "normal")) return ClientFilter::Type::kNormal;
  if (call.Is(i, "pubsub")) return ClientFilter::Type::kPubsub;
  if (call.Is(i, "master") || call.Is(i, "primary") || call.Is(i, "replica") || call.Is(i, "slave"))
    return ClientFilter::Type::kReplication;
  return InvalidArgument("Unknown client type '" + EscapeBytes(call.args[i]) + "'");
}

// Parses the list of client IDs after the keyword ID, and adds them to the filter. The caller has
// already consumed the first ID, which is options.value(). The list ends at the first argument that
// is not an integer.
Status TakeClientIds(const Call& call, OptionParser& options, ClientFilter& filter) {
  for (;; options.Skip()) {
    const std::optional<std::int64_t> id = protocol::ParseInteger(options.value());
    if (call.Is(1, "kill") && id.value_or(0) <= 0)
      return InvalidArgument("client-id should be greater than 0");
    if (!id) return InvalidArgument("Invalid client ID");
    filter.ids.insert(static_cast<std::uint64_t>(*id));
    if (options.done() || !protocol::ParseInteger(options.Peek())) return OkStatus();
  }
}

// Consumes the next condition and adds it to the filter.
Status TakeClientCondition(const Call& call, OptionParser& options, ClientFilter& filter) {
  if (options.TakeValue("id")) return TakeClientIds(call, options, filter);
  if (options.TakeValue("type")) {
    ASSIGN_OR_RETURN(filter.type, ClientTypeAt(call, options.index()));
  } else if (options.TakeValue("addr")) {
    filter.address = options.value();
  } else if (options.TakeValue("laddr")) {
    filter.local_address = options.value();
  } else if (options.TakeValue("user")) {
    const std::string_view value = options.value();
    const Users& users = call.service.users;
    const UserRef everybody = users.WithoutPassword("");
    if (users.FindEvenIfDisabled(value) == nullptr && (!everybody || everybody->name != value))
      return InvalidArgument("No such user '" + EscapeBytes(value) + "'");
    filter.user = value;
  } else if (options.TakeValue("maxage")) {
    const std::optional<std::int64_t> age = protocol::ParseInteger(options.value());
    if (!age) return InvalidArgument("maxage is not an integer or out of range");
    if (*age <= 0) return InvalidArgument("maxage should be greater than 0");
    filter.age_seconds_min = static_cast<std::uint64_t>(*age);
  } else if (options.TakeValue("skipme")) {
    const bool skips = protocol::Is(options.value(), "yes");
    if (!skips && !protocol::Is(options.value(), "no")) return SyntaxError();
    filter.skipped_id = skips ? std::optional(call.pipeline.connection) : std::nullopt;
  } else {
    return SyntaxError();
  }
  return OkStatus();
}

Result<ClientFilter> ParseClientFilter(const Call& call, ClientFilter filter) {
  constexpr std::size_t kFilterArgumentsMax = 10'000;
  if (call.args.size() > 2 + kFilterArgumentsMax)
    return InvalidArgument("too many filter arguments: the limit is 10000; use several commands");
  for (OptionParser options(call.args, 2); !options.done();)
    RETURN_IF_ERROR(TakeClientCondition(call, options, filter));
  return filter;
}

// Calls `visit` for each matching connection until it returns false. The ClientInfo records are not
// copied.
void VisitMatchingClients(const Call& call, const ClientFilter& filter, std::uint64_t now,
                          const std::function<bool(const ClientInfo&)>& visit) {
  bool more = true;
  const auto visit_if_matching = [&](const ClientInfo& info) {
    call.work() += kEntryWork;
    return more = !filter.Matches(info, now) || visit(info);
  };
  if (filter.ids.empty()) call.service.clients.Visit(0, UINT64_MAX, visit_if_matching);
  for (const std::uint64_t id : filter.ids) {
    if (more) call.service.clients.Visit(id, id, visit_if_matching);
  }
}

Status ListClients(Call& call) {
  ASSIGN_OR_RETURN(const ClientFilter filter, ParseClientFilter(call, {}));
  const std::uint64_t now = call.service.clock.MonotonicNanos();
  const std::uint64_t size_max = call.service.settings.max_request_size;
  std::string lines;
  Charge charge(call.service.memory);
  Status charged;
  VisitMatchingClients(call, filter, now, [&](const ClientInfo& info) {
    const std::string line = ClientLine(info, now);
    charged = charge.Grow(line.size());
    if (charged.ok()) lines += line;
    return charged.ok() && lines.size() <= size_max;
  });
  RETURN_IF_ERROR(charged);
  if (lines.size() <= size_max) return Call::Replied(call.reply.Text(lines));
  call.service.metrics.too_large.Add();
  return InvalidArgument("the list of clients exceeds " + FormatBytes(size_max) +
                         " (max-request-size): add a filter");
}

// Returns whether the filter may mean connections of other nodes, given its matches on this node.
bool MayMeanOtherNodes(const ClientFilter& filter, std::size_t local_matches) {
  constexpr std::size_t kLongerThanAnyAddress = 1024;
  const auto is_impossible = [](const std::optional<std::string>& address) {
    return address && address->size() >= kLongerThanAnyAddress;
  };
  if (is_impossible(filter.address) || is_impossible(filter.local_address)) return false;
  // Each node numbers its own connections. An address names one client, but on another machine it
  // may name another one.
  return filter.ids.empty() && !(filter.address && local_matches > 0);
}

Status KillClients(Call& call) {
  ClientFilter filter;
  if (call.args.size() == 3) {
    filter.address = call.args[2];
  } else {
    filter.skipped_id = call.pipeline.connection;
    ASSIGN_OR_RETURN(filter, ParseClientFilter(call, filter));
  }
  std::vector<std::uint64_t> ids;
  VisitMatchingClients(call, filter, call.service.clock.MonotonicNanos(),
                       [&](const ClientInfo& info) {
                         ids.push_back(info.id);
                         return true;
                       });
  const std::size_t killed = ids.size();
  const bool asks_others = MayMeanOtherNodes(filter, killed) && CoversOtherNodes(call);
  // The caller's own connection must stay open until it has the reply.
  if (asks_others && std::erase(ids, call.pipeline.connection) != 0) call.session().closing = true;
  call.AfterCommit([&host = call.service.host, ids] {
    for (const std::uint64_t id : ids) host.Disconnect(id);
  });
  if (!asks_others) return ReplyKilled(call, killed);
  const cluster::ClientConditions& victims = filter;
  return AskOtherNodes(call, {.what = ClientAction::What::kKill, .victims = victims}, killed);
}

template <typename Field>
Status SetOwnField(Call& call, Field ClientInfo::*field, const Field& value) {
  const auto set = [&clients = call.service.clients, id = call.pipeline.connection,
                    field](const Field& to) {
    clients.Update(id, [&](ClientInfo& info) { info.*field = to; });
  };
  call.OnRollback([set, before = call.service.clients.InfoOf(call.pipeline.connection).*field] {
    set(before);
  });
  set(value);
  return call.ReplyOk();
}

Status SetClientName(Call& call) {
  RETURN_IF_ERROR(CheckClientLabel(call.args[2]));
  return SetOwnField(call, &ClientInfo::name, std::string(call.args[2]));
}

Status SetClientLibrary(Call& call) {
  const bool is_name = call.Is(2, "lib-name");
  if (!is_name && !call.Is(2, "lib-ver"))
    return InvalidArgument("Unrecognized option '" + EscapeBytes(call.args[2]) + "'");
  RETURN_IF_ERROR(CheckClientLabel(call.args[3], call.args[2]));
  return SetOwnField(call, is_name ? &ClientInfo::library : &ClientInfo::library_version,
                     std::string(call.args[3]));
}

Status SetClientReplies(Call& call) {
  using enum Session::Replies;
  RETURN_IF_ERROR(CheckRespSession(call));
  if (!call.Is(2, "on") && !call.Is(2, "off") && !call.Is(2, "skip")) return SyntaxError();
  Session::Replies& replies = call.session().replies;
  if (call.Is(2, "on")) {
    replies = kOn;
  } else if (replies != kOff) {
    replies = call.Is(2, "off") ? kOff : kSkipNext;
  }
  call.pipeline.client.silent = replies != kOn;
  return call.ReplyOk();
}

Status UnblockClient(Call& call) {
  if (call.args.size() > 4) return call.NoSubcommand();
  if (call.args.size() == 4 && !call.Is(3, "timeout") && !call.Is(3, "error"))
    return InvalidArgument("CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  ASSIGN_OR_RETURN(const std::int64_t number, call.Integer(2));
  const auto id = static_cast<std::uint64_t>(number);
  if (id == call.pipeline.connection || call.service.clients.InfoOf(id).activity->waits == 0)
    return call.ReplyInteger(0);
  const WaitEnd why = call.Is(3, "error") ? WaitEnd::kUnblocked : WaitEnd::kTimeout;
  call.AfterCommit([&host = call.service.host, id, why] { host.EndWaits(id, why); });
  return call.ReplyInteger(1);
}

Status ChangePause(Call& call, const ClientAction& action) {
  call.AfterCommit([&service = call.service, action] { RunClientAction(service, action); });
  return call.in_turn() ? call.ReplyOk() : AskOtherNodes(call, action, 0);
}

Status PauseClients(Call& call) {
  if (call.args.size() > 4) return call.NoSubcommand();
  if (call.args.size() == 4 && !call.Is(3, "write") && !call.Is(3, "all"))
    return InvalidArgument("CLIENT PAUSE mode must be WRITE or ALL");
  const std::optional<std::int64_t> ms = protocol::ParseInteger(call.args[2]);
  if (!ms) return InvalidArgument("timeout is not an integer or out of range");
  if (*ms < 0) return InvalidArgument("timeout is negative");
  using enum ClientAction::What;
  return ChangePause(call, {.what = call.Is(3, "write") ? kPauseWrites : kPauseAll,
                            .pause_ms = static_cast<std::uint64_t>(*ms)});
}

Status RunClientCommand(Call& call) {
  if (call.pipeline.evaluation.client_round != nullptr) return AwaitOtherNodes(call);
  ASSIGN_OR_RETURN(const std::string_view subcommand, CheckSubcommand(call));
  if (subcommand == "id") return call.ReplyInteger(call.pipeline.connection);
  if (subcommand == "list") return ListClients(call);
  if (subcommand == "kill") return KillClients(call);
  if (subcommand == "setname") return SetClientName(call);
  if (subcommand == "setinfo") return SetClientLibrary(call);
  if (subcommand == "help") return ReplyHelp(call);
  if (subcommand == "tracking") return SetClientTracking(call);
  if (subcommand == "caching") return SetClientCaching(call);
  if (subcommand == "getredir") return ReplyTrackingRedirect(call);
  if (subcommand == "trackinginfo") return ReplyTrackingInfo(call);
  if (subcommand == "reply") return SetClientReplies(call);
  if (subcommand == "unblock") return UnblockClient(call);
  if (subcommand == "pause") return PauseClients(call);
  if (subcommand == "unpause") return ChangePause(call, {.what = ClientAction::What::kUnpause});
  if (subcommand == "capa") return call.ReplyOk();
  if (subcommand == "info" || subcommand == "getname") {
    const ClientInfo own = call.service.clients.InfoOf(call.pipeline.connection);
    if (subcommand == "getname")
      return call.ReplyValue(own.name.empty() ? Found() : Value{own.name});
    return Call::Replied(call.reply.Text(ClientLine(own, call.service.clock.MonotonicNanos())));
  }
  // The remaining CLIENT subcommands (NO-EVICT, NO-TOUCH and MAINT_NOTIFICATIONS) all take ON or
  // OFF.
  if (!call.Is(2, "on") && !call.Is(2, "off")) return SyntaxError();
  if (subcommand == "maint_notifications") return call.ReplyOk();
  return SetOwnField(call, subcommand == "no-evict" ? &ClientInfo::no_evict : &ClientInfo::no_touch,
                     call.Is(2, "on"));
}

}  // namespace

// The fields and their order are those of Redis 7.2, followed by the totals of Redis 8.
// docs/internals/redis-compatibility.md explains the fields that have constant values.
std::string ClientLine(const ClientInfo& info, std::uint64_t now) {
  const ClientActivity& activity = *info.activity;
  const std::uint64_t queued = activity.queued, unparsed = activity.unparsed_bytes,
                      capacity = activity.input_capacity_bytes, unsent = activity.unsent_bytes;
  const bool in_transaction = queued != ClientActivity::kNoTransaction;
  std::string flags;
  const TrackingOptions* const tracking = info.tracking.get();
  if (info.monitors) flags += 'O';
  if (activity.subscribes()) flags += 'P';
  if (in_transaction) flags += 'x';
  if (activity.waits + activity.paused > 0) flags += 'b';
  if (tracking != nullptr) flags += 't';
  if (tracking != nullptr && tracking->redirect_is_broken()) flags += 'R';
  if (tracking != nullptr && tracking->broadcast) flags += 'B';
  if (info.no_evict) flags += 'e';
  if (info.no_touch) flags += 'T';
  return fmt::format(
      "id={} addr={} laddr={} fd={} name={} age={} idle={} flags={} db={} sub={} psub={} ssub={} "
      "multi={} qbuf={} qbuf-free={} argv-mem=0 multi-mem=0 obl={} oll=0 omem={} tot-mem={} "
      "events={} cmd={} user={} redir={} resp={} lib-name={} lib-ver={} tot-net-in={} "
      "tot-net-out={} tot-cmds={}\n",
      info.id, info.address, info.local_address, info.descriptor, info.name,
      SecondsSince(info.since, now),
      SecondsSince(std::max<std::uint64_t>(info.since, activity.received_at), now),
      flags.empty() ? "N" : flags, info.database, std::uint64_t{activity.channels},
      std::uint64_t{activity.patterns}, std::uint64_t{activity.shard_channels},
      in_transaction ? static_cast<std::int64_t>(queued) : -1, unparsed,
      capacity - std::min(capacity, unparsed), unsent, unsent, std::uint64_t{activity.memory_bytes},
      unsent > 0 ? "rw" : "r", activity.LatestCommand(BuiltinCommands()), info.user,
      tracking != nullptr ? static_cast<std::int64_t>(tracking->redirect) : -1, info.resp,
      info.library, info.library_version, std::uint64_t{activity.bytes_received},
      std::uint64_t{activity.bytes_sent}, std::uint64_t{activity.commands});
}

Status CheckClientLabel(std::string_view text, std::string_view subject) {
  constexpr std::size_t kLabelBytesMax = 256;
  if (text.size() > kLabelBytesMax)
    return InvalidArgument(
        fmt::format("{} cannot have more than {} bytes.", subject, kLabelBytesMax));
  if (std::any_of(text.begin(), text.end(), [](char c) { return c < '!' || c > '~'; }))
    return InvalidArgument(
        fmt::format("{} cannot contain spaces, newlines or special characters.", subject));
  return OkStatus();
}

Status CheckRespSession(const Call& call) {
  const std::string name = protocol::Lower(call.args[1]);
  if (call.in_turn())
    return InvalidArgument(
        fmt::format("Command not allowed inside a transaction: 'client|{}'", name));
  if (protocol::IsResp(call.pipeline.client.dialect)) return OkStatus();
  return InvalidArgument(
      fmt::format("'client|{}' is only available over RESP, not over the native protocol", name));
}

std::span<const CommandRow> ClientCommands() {
  static constexpr CommandRow kCommands[] = {
      {{.name = "client",
        .arity = -2,
        .route = Route::kSession,
        .run = RunClientCommand,
        .flags = kInMulti | kThisNode},
       {.syntax = "subcommand [argument ...]",
        .summary = "Describes, configures, pauses and closes connections.",
        .cost = "O(1), or O(n) to list or close n connections"}},
  };
  return kCommands;
}

}  // namespace beachdb::service
