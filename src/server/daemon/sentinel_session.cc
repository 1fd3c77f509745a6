#include "daemon/sentinel_session.h"

#include <cstddef>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/clients/client.h"
#include "protocol/words.h"
#include "service/errors.h"

namespace beachdb::server {
namespace {

using protocol::Arguments;
using protocol::Dialect;
using service::InvalidArgument;
using service::WrongArity;

constexpr int kSentinelFailedLoginsMax = 10;
// Some clients subscribe to each of Sentinel's several dozen event channels by name.
constexpr std::size_t kSentinelSubscriptionsMax = 64;
constexpr std::size_t kSentinelChannelBytesMax = 64;

}  // namespace

bool SentinelSession::logged_in() const {
  const service::UserRef required = users_.Find("default");
  return required == nullptr ||
         (user_ != nullptr && user_->password_hash == required->password_hash);
}

std::optional<SentinelLogin> SentinelSession::Run(Arguments args, std::string& out) {
  if (const Status status = Dispatch(args, out); !status.ok())
    protocol::Reply(out, dialect_).Failure(status.error());
  return std::exchange(login_, std::nullopt);
}

Status SentinelSession::Dispatch(Arguments args, std::string& out) {
  protocol::Reply reply(out, dialect_);
  const std::string command = protocol::Lower(args[0]);
  if (command == "quit") {
    closing_ = true;
    reply.Ok();
    return OkStatus();
  }
  if (command == "auth" && !in_subscribed_mode()) return Auth(args);
  if (command == "hello" && !in_subscribed_mode()) return Hello(args, out);
  if (!logged_in()) return InvalidArgument("NOAUTH Authentication required.");
  if (command == "ping") return Ping(args, reply);
  if (command == "subscribe" || command == "psubscribe")
    return Subscribe(command, args.subspan(1), reply);
  if (command == "unsubscribe" || command == "punsubscribe") {
    Unsubscribe(command, args.subspan(1), reply);
    return OkStatus();
  }
  if (in_subscribed_mode()) {
    return InvalidArgument(
        fmt::format("Can't execute '{}': only (P)SUBSCRIBE / (P)UNSUBSCRIBE / PING / QUIT are "
                    "allowed in this context",
                    EscapeBytes(command)));
  }
  if (command == "sentinel")
    return args.size() < 2 ? WrongArity(command) : view_.AnswerSentinel(args, reply);
  if (command == "client") return args.size() < 2 ? WrongArity(command) : RunClient(args, reply);
  if (command == "info") {
    reply.Text(view_.InfoText(args));
    return OkStatus();
  }
  if (command == "role") {
    if (args.size() != 1) return WrongArity(command);
    reply.Array(2).Bytes("sentinel").Array(1).Bytes(service_.settings.sentinel_master_name);
    return OkStatus();
  }
  return InvalidArgument(
      fmt::format("unknown command '{}': this is the Sentinel port; data is served on port {}",
                  EscapeBytes(args[0]), std::uint64_t{service_.settings.port}));
}

Status SentinelSession::Auth(Arguments args) {
  if (args.size() < 2) return WrongArity("auth");
  if (args.size() > 3) return service::SyntaxError();
  if (args.size() == 2 && users_.Find("default") == nullptr) {
    return InvalidArgument(
        "AUTH <password> called without any password configured for the default user.");
  }
  login_ = {std::string(args.size() == 3 ? args[1] : "default"), std::string(args.back())};
  return OkStatus();
}

Status SentinelSession::Hello(Arguments args, std::string& out) {
  Greeting greeting{dialect_, name_};
  if (args.size() > 1) {
    if (args[1] != "2" && args[1] != "3")
      return InvalidArgument("NOPROTO unsupported protocol version");
    greeting.dialect = args[1] == "3" ? Dialect::kResp3 : Dialect::kResp2;
  }
  std::optional<SentinelLogin> login;
  for (std::size_t i = 2; i < args.size();) {
    if (protocol::Is(args[i], "auth") && i + 2 < args.size()) {
      login = {std::string(args[i + 1]), std::string(args[i + 2])};
      i += 3;
    } else if (protocol::Is(args[i], "setname") && i + 1 < args.size()) {
      RETURN_IF_ERROR(service::CheckClientLabel(args[i + 1]));
      greeting.name = args[i + 1];
      i += 2;
    } else {
      return InvalidArgument("Syntax error in HELLO option '" + EscapeBytes(args[i]) + "'");
    }
  }
  if (login) {
    login_ = std::move(login);
    greeting_ = std::move(greeting);
  } else if (logged_in()) {
    Greet(greeting, out);
  } else {
    return InvalidArgument(
        "NOAUTH HELLO requires authentication: use HELLO <proto> AUTH default <pass>");
  }
  return OkStatus();
}

void SentinelSession::Greet(const Greeting& greeting, std::string& out) {
  dialect_ = greeting.dialect;
  name_ = greeting.name;
  protocol::Reply reply(out, dialect_);
  reply.Map(6).Bytes("server").Bytes("beachdb").Bytes("version").Bytes(service::kRedisVersion);
  reply.Bytes("proto").Integer(dialect_ == Dialect::kResp3 ? 3 : 2).Bytes("id").Integer(id_);
  reply.Bytes("mode").Bytes("sentinel").Bytes("modules").Array(0);
}

void SentinelSession::FinishLogin(service::UserRef user, std::string& out) {
  const std::optional<Greeting> greeting = std::exchange(greeting_, std::nullopt);
  if (user == nullptr) {
    service_.metrics.logins_failed.Add();
    closing_ = ++failed_logins_ >= kSentinelFailedLoginsMax;
    protocol::Reply(out, dialect_)
        .Failure(InvalidArgument("WRONGPASS invalid username-password pair or user is disabled."));
    return;
  }
  user_ = std::move(user);
  if (greeting) return Greet(*greeting, out);
  protocol::Reply(out, dialect_).Ok();
}

Status SentinelSession::Ping(Arguments args, protocol::Reply& reply) const {
  if (args.size() > 2) return WrongArity("ping");
  if (in_subscribed_mode()) {
    reply.Array(2).Bytes("pong").Bytes(args.size() == 2 ? args[1] : "");
  } else {
    args.size() == 2 ? reply.Bytes(args[1]) : reply.Word("PONG");
  }
  return OkStatus();
}

Status SentinelSession::RunClient(Arguments args, protocol::Reply& reply) {
  if (protocol::Is(args[1], "id") && args.size() == 2) {
    reply.Integer(id_);
  } else if (protocol::Is(args[1], "getname") && args.size() == 2) {
    name_.empty() ? reply.Null() : reply.Bytes(name_);
  } else if (protocol::Is(args[1], "setname") && args.size() == 3) {
    RETURN_IF_ERROR(service::CheckClientLabel(args[2]));
    name_ = args[2];
    reply.Ok();
  } else if (protocol::Is(args[1], "setinfo") && args.size() == 4) {
    reply.Ok();  // This port has no CLIENT LIST that could show the value.
  } else {
    return InvalidArgument(
        fmt::format("unknown subcommand or wrong number of arguments for '{}': this port has "
                    "CLIENT ID, GETNAME, SETNAME and SETINFO",
                    EscapeBytes(args[1])));
  }
  return OkStatus();
}

Status SentinelSession::Subscribe(std::string_view command, Arguments names,
                                  protocol::Reply& reply) {
  if (names.empty()) return WrongArity(command);
  Names& current = command == "subscribe" ? channels_ : patterns_;
  Names wanted = current;
  for (const std::string_view name : names) {
    wanted.emplace(name);
    if (name.size() > kSentinelChannelBytesMax || wanted.size() > kSentinelSubscriptionsMax) {
      return InvalidArgument(
          "too many or too long subscriptions: the limit is 64 channels and 64 patterns of 64 "
          "bytes each; this port publishes only +switch-master and +slave");
    }
  }
  for (const std::string_view name : names) {
    current.emplace(name);
    reply.Push(3).Bytes(command).Bytes(name).Integer(channels_.size() + patterns_.size());
  }
  return OkStatus();
}

void SentinelSession::Unsubscribe(std::string_view command, Arguments names,
                                  protocol::Reply& reply) {
  Names& current = command == "unsubscribe" ? channels_ : patterns_;
  std::vector<std::string> ending(names.begin(), names.end());
  if (names.empty()) ending.assign(current.begin(), current.end());
  if (ending.empty())
    reply.Push(3).Bytes(command).Null().Integer(channels_.size() + patterns_.size());
  for (const std::string& name : ending) {
    current.erase(name);
    reply.Push(3).Bytes(command).Bytes(name).Integer(channels_.size() + patterns_.size());
  }
}

void SentinelSession::Publish(std::string_view channel, std::string_view message,
                              std::string& out) const {
  protocol::Reply reply(out, dialect_);
  if (channels_.contains(channel)) reply.Push(3).Bytes("message").Bytes(channel).Bytes(message);
  for (const std::string& pattern : patterns_) {
    if (protocol::GlobMatches(pattern, channel))
      reply.Push(4).Bytes("pmessage").Bytes(pattern).Bytes(channel).Bytes(message);
  }
}

}  // namespace beachdb::server
