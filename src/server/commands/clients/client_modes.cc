// Implements CLIENT REPLY, UNBLOCK, PAUSE and UNPAUSE.
#include "commands/clients/client_modes.h"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include "base/try.h"
#include "service/errors.h"
#include "service/session/session.h"
#include "service/time_units.h"

namespace beachdb::service {

Status CheckRespSession(const Call& call) {
  const std::string name = protocol::Lower(call.args[1]);
  if (call.in_turn())
    return InvalidArgument(
        fmt::format("Command not allowed inside a transaction: 'client|{}'", name));
  if (protocol::IsResp(call.pipeline.client.dialect)) return OkStatus();
  return InvalidArgument(
      fmt::format("'client|{}' is only available over RESP, not over the native protocol", name));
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

Status PauseClients(Call& call) {
  if (call.args.size() > 4) return call.NoSubcommand();
  if (call.args.size() == 4 && !call.Is(3, "write") && !call.Is(3, "all"))
    return InvalidArgument("CLIENT PAUSE mode must be WRITE or ALL");
  const std::optional<std::int64_t> ms = protocol::ParseInteger(call.args[2]);
  if (!ms) return InvalidArgument("timeout is not an integer or out of range");
  if (*ms < 0) return InvalidArgument("timeout is negative");
  const std::uint64_t nanos =
      std::min(static_cast<std::uint64_t>(*ms), kForever / 2 / kMillisecond) * kMillisecond;
  const Pause::Mode mode = call.Is(3, "write") ? Pause::Mode::kWrites : Pause::Mode::kAll;
  call.AfterCommit([&service = call.service, mode, nanos] {
    service.pause.Begin(mode, service.clock.MonotonicNanos() + nanos);
  });
  return call.ReplyOk();
}

Status UnpauseClients(Call& call) {
  call.AfterCommit([&service = call.service] {
    service.pause.End();
    service.host.ResumePausedClients();
  });
  return call.ReplyOk();
}

}  // namespace beachdb::service
