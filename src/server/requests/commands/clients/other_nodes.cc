#include "commands/clients/other_nodes.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "service/errors.h"
#include "service/time_units.h"

namespace beachdb::service {
namespace {

using cluster::ClientRound;

Error SilentNodesError(const Call& call, const ClientRound& round,
                       const ClientRound::Progress& progress) {
  const std::shared_ptr<const cluster::ClusterStatus> status = call.service.cluster->status();
  std::string nodes;
  for (const cluster::NodeId id : progress.awaited) {
    nodes += (nodes.empty() ? "node " : ", node ") + cluster::IdText(id);
    for (const cluster::MemberStatus& other : status->members) {
      if (other.member.id == id) nodes += " at " + other.member.addresses.client;
    }
  }
  const bool kills = round.action.what == cluster::ClientAction::What::kKill;
  return InvalidArgument(fmt::format(
      "no answer within {} ms from {}; the command has taken effect on all other nodes{}. Repeat "
      "it when every member is reachable, or has been removed",
      (round.deadline - round.began_at) / kMillisecond, nodes,
      kills ? fmt::format(" (connections closed: {})", progress.killed) : ""));
}

}  // namespace

bool CoversOtherNodes(const Call& call) {
  if (call.service.cluster == nullptr || call.in_turn() || call.in_redis_cluster_mode())
    return false;
  const std::shared_ptr<const cluster::ClusterStatus> status = call.service.cluster->status();
  return status->version >= cluster::ClientAction::kVersion && status->members.size() > 1 &&
         status->role != cluster::Role::kJoining && status->role != cluster::Role::kRemoved;
}

Status AskOtherNodes(Call& call, cluster::ClientAction action, std::uint64_t killed) {
  constexpr std::uint64_t kAnswerTimeout = 3 * kSecond;
  ClientRound::Progress start{.awaited = {}, .killed = killed};
  if (CoversOtherNodes(call)) {
    const std::shared_ptr<const cluster::ClusterStatus> status = call.service.cluster->status();
    for (const cluster::MemberStatus& other : status->members) {
      if (other.member.id != status->self) start.awaited.push_back(other.member.id);
    }
  }
  const bool has_recipients = !start.awaited.empty();
  // The round ends well before the request's deadline, whose error would claim that nothing ran.
  const std::uint64_t timeout = std::min(kAnswerTimeout, call.pipeline.client.timeout / 4 * 3);
  call.pipeline.evaluation.client_round = std::make_shared<ClientRound>(
      std::move(action), std::move(start), call.service.clock.MonotonicNanos(), timeout);
  if (has_recipients) call.service.cluster->BeginClientRound(call.pipeline.evaluation.client_round);
  return AwaitOtherNodes(call);
}

Status AwaitOtherNodes(Call& call) {
  const std::shared_ptr<ClientRound> round = call.pipeline.evaluation.client_round;
  const ClientRound::Progress progress = round->progress();
  const std::uint64_t now = call.service.clock.MonotonicNanos();
  const bool awaits_writes = round->action.pauses() && call.service.pause.has_unfinished_writes();
  if ((awaits_writes || !progress.awaited.empty()) && now < round->deadline) {
    // The interval grows, so that the wait for a dead node costs only a few dozen polls.
    const std::uint64_t interval = kMillisecond + (now - round->began_at) / 8;
    return call.Postpone(std::min(interval, round->deadline - now));
  }
  call.pipeline.evaluation.client_round.reset();
  if (!progress.awaited.empty()) return SilentNodesError(call, *round, progress);
  if (awaits_writes) {
    return InvalidArgument(fmt::format(
        "the pause is in effect, but earlier writes have not finished within {} ms. Repeat the "
        "command to wait for them",
        (round->deadline - round->began_at) / kMillisecond));
  }
  if (round->action.what != cluster::ClientAction::What::kKill) return call.ReplyOk();
  return ReplyKilled(call, progress.killed);
}

Status ReplyKilled(Call& call, std::uint64_t killed) {
  if (call.args.size() > 3) return call.ReplyInteger(static_cast<std::int64_t>(killed));
  // The old form of the command has only an address.
  if (killed == 0) return InvalidArgument("No such client");
  return call.ReplyOk();
}

}  // namespace beachdb::service
