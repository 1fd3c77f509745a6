// Implements the commands that set up and test a connection, such as PING, AUTH, HELLO and SELECT.
#include <optional>
#include <string>

#include "base/strings.h"
#include "base/try.h"
#include "commands/clients/client.h"
#include "commands/modules.h"
#include "commands/option_parser.h"
#include "commands/table.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/session/session.h"
#include "service/time_units.h"

namespace beachdb::service {
namespace {

using protocol::Dialect;

Status Echo(Call& call) { return call.ReplyValue(Value{call.args[1]}); }

Status Ping(Call& call) {
  if (call.args.size() > 2) return WrongArity("ping");
  return call.args.size() == 2 ? Echo(call) : Call::Replied(call.reply.Word("PONG"));
}

Status Auth(Call& call) {
  if (call.args.size() > 3) return SyntaxError();
  if (call.args.size() == 2 && call.service.users.WithoutPassword("") != nullptr) {
    return InvalidArgument(
        "AUTH <password> called without any password configured for the default user.");
  }
  call.reply.Ok();
  return call.session().LogIn(call.pipeline.outcome.verified);
}

Status Hello(Call& call) {
  Session& session = call.session();
  if (!protocol::IsResp(session.dialect))
    return InvalidArgument("HELLO is only available over RESP, not over the native protocol");
  if (call.args.size() > 1 && !protocol::ParseInteger(call.args[1]))
    return InvalidArgument("Protocol version is not an integer or out of range");
  if (call.args.size() > 1 && !call.Is(1, "2") && !call.Is(1, "3"))
    return InvalidArgument("NOPROTO unsupported protocol version");
  std::optional<std::string_view> name;
  for (OptionParser options(call.args, 2); !options.done();) {
    if (options.TakeValue("setname")) {
      name = options.value();
      // Check the name before logging in, so that a failed HELLO changes nothing.
      RETURN_IF_ERROR(CheckClientLabel(*name));
    } else if (!options.Take("auth", 2)) {
      return InvalidArgument("Syntax error in HELLO option '" + EscapeBytes(options.Peek()) + "'");
    }
  }
  if (CredentialsIn(*call.command.spec, call.args))
    RETURN_IF_ERROR(session.LogIn(call.pipeline.outcome.verified));
  if (!session.logged_in())
    return InvalidArgument(
        "NOAUTH HELLO requires authentication: use HELLO <proto> AUTH <user> <pass>");
  if (call.args.size() > 1) session.dialect = call.Is(1, "3") ? Dialect::kResp3 : Dialect::kResp2;
  const int resp = session.dialect == Dialect::kResp3 ? 3 : 2;
  call.service.clients.Update(session.id(), [&](ClientInfo& info) {
    info.resp = resp;
    if (name) info.name = *name;
  });

  // HELLO may have changed the protocol version, and call.reply still uses the old one. Encode the
  // reply in a separate buffer with the new version.
  std::string greeting;
  protocol::Reply reply(greeting, session.dialect);
  reply.Map(7).Bytes("server").Bytes(kHelloServerName).Bytes("version").Bytes(kRedisVersion);
  reply.Bytes("proto").Integer(resp).Bytes("id").Integer(session.id());
  reply.Bytes("mode").Bytes(call.redis_mode());
  ReplyModules(reply.Bytes("role").Bytes("master").Bytes("modules"));
  return Call::Replied(call.reply.Raw(greeting));
}

// Runs a SELECT that is part of a transaction. The session handles every other SELECT itself.
Status Select(Call& call) {
  ASSIGN_OR_RETURN(const std::uint8_t database, call.Database(1));
  call.AfterCommit(
      [&pipeline = call.pipeline, selection = Pipeline::Selection{call.index(), database}] {
        pipeline.outcome.selected = selection;
      });
  return call.ReplyOk();
}

Status Quit(Call& call) {
  call.session().closing = true;
  return call.ReplyOk();
}

Status ResetSession(Call& call) {
  call.session().Reset();
  call.pipeline.client.silent = false;
  return Call::Replied(call.reply.Word("RESET"));
}

Status Monitor(Call& call) {
  if (!protocol::IsResp(call.pipeline.client.dialect))
    return InvalidArgument("MONITOR is only available over RESP, not over the native protocol");
  call.session().SetMonitoring(true);
  return call.ReplyOk();
}

Status SetDurability(Call& call) {
  if (call.args.size() == 1)
    return Call::Replied(call.reply.Word(call.session().buffered ? "BUFFERED" : "SYNC"));
  if (!call.IsSubcommand("sync", 0, 0) && !call.IsSubcommand("buffered", 0, 0))
    return call.NoSubcommand();
  call.session().buffered = call.Is(1, "buffered");
  return call.ReplyOk();
}

Status SetOrder(Call& call) {
  Session& session = call.session();
  if (call.args.size() == 1)
    return Call::Replied(call.reply.Word(session.in_slot_order() ? "SLOT" : "CONNECTION"));
  if (!call.IsSubcommand("slot", 0, 0) && !call.IsSubcommand("connection", 0, 0))
    return call.NoSubcommand();
  session.order = call.Is(1, "slot") ? Session::Order::kSlot : Session::Order::kConnection;
  return call.ReplyOk();
}

Status SetDeadline(Call& call) {
  ASSIGN_OR_RETURN(const std::int64_t ms, call.Integer(1));
  if (ms < 0 || ms > UINT32_MAX)
    return InvalidArgument(
        "the deadline is out of range: use 1 to 4294967295 ms, or 0 for the server's default");
  call.session().deadline = ms * kMillisecond;
  return call.ReplyOk();
}

}  // namespace

std::span<const CommandRow> ConnectionCommands() {
  using enum Route;
  constexpr unsigned kAlways = kBeforeLogin | kSubscribed | kNotQueued;
  static constexpr CommandRow kCommands[] = {
      {{.name = "ping",
        .arity = -1,
        .route = kRead,
        .run = Ping,
        .flags = kSubscribed,
        .special = Special::kPing},
       {.syntax = "[message]",
        .summary = "Returns PONG, or its argument.",
        .cost = "O(1)",
        .flags = kDocFast}},
      {{.name = "echo", .arity = 2, .route = kRead, .run = Echo},
       {.syntax = "message",
        .summary = "Returns its argument.",
        .cost = "O(1)",
        .flags = kDocFast}},
      {{.name = "auth",
        .arity = -2,
        .route = kPassword,
        .run = Auth,
        .flags = kBeforeLogin,
        .special = Special::kAuth},
       {.syntax = "[user] password",
        .summary = "Authenticates the connection with a password.",
        .cost = "O(1), and one slow hash for a password",
        .flags = kDocFast}},
      {{.name = "hello", .arity = -1, .route = kPassword, .run = Hello, .flags = kBeforeLogin},
       {.syntax = "[2|3 [AUTH user password] [SETNAME name]]",
        .summary = "Chooses RESP2 or RESP3, and optionally authenticates the connection.",
        .cost = "O(1), and one slow hash for a password",
        .flags = kDocFast}},
      {{.name = "select",
        .arity = 2,
        .route = kSession,
        .run = Select,
        .flags = kInMulti,
        .special = Special::kSelect},
       {.syntax = "index",
        .summary = "Chooses one of the 16 databases.",
        .cost = "O(1)",
        .flags = kDocFast}},
      {{.name = "quit", .arity = -1, .route = kSession, .run = Quit, .flags = kAlways},
       {.summary = "Closes the connection after its replies are sent.",
        .cost = "O(1)",
        .flags = kDocFast}},
      {{.name = "reset", .arity = 1, .route = kSession, .run = ResetSession, .flags = kAlways},
       {.summary = "Resets the connection to its initial state.",
        .cost = "O(n) for n subscriptions and watched keys",
        .flags = kDocFast}},
      {{.name = "monitor",
        .arity = 1,
        .route = kSession,
        .run = Monitor,
        .flags = kAdmin | kThisNode},
       {.summary = "Streams the commands that this node receives.",
        .cost = "O(b) for each later command of b bytes",
        .group = "server",
        .flags = kDocDangerous}},
      {{.name = "beach.durability", .arity = -1, .route = kSession, .run = SetDurability},
       {.syntax = "[SYNC|BUFFERED]",
        .summary = "Reads or sets whether this connection's writes wait for a sync. In a cluster, "
                   "BUFFERED behaves like SYNC.",
        .cost = "O(1)",
        .group = "beach",
        .flags = kDocFast}},
      {{.name = "beach.deadline", .arity = 2, .route = kSession, .run = SetDeadline},
       {.syntax = "ms",
        .summary = "Sets the timeout of this connection's requests.",
        .cost = "O(1)",
        .group = "beach",
        .flags = kDocFast}},
      {{.name = "beach.order", .arity = -1, .route = kSession, .run = SetOrder},
       {.syntax = "[CONNECTION|SLOT]",
        .summary = "Reads or sets whether a sharded cluster keeps the order of all pipelined "
                   "commands of this connection, or only within each slot.",
        .cost = "O(1)",
        .group = "beach",
        .flags = kDocFast}},
  };
  return kCommands;
}

}  // namespace beachdb::service
