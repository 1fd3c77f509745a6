#include "commands/shard_admin.h"

#include <cstdint>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "reports/shard_facts.h"
#include "server_base/shard_status.h"
#include "service/errors.h"
#include "service/time_units.h"

namespace beachdb::service {
namespace {

using cluster::ShardingRequest;

Result<cluster::ShardNumber> ShardNumberArgument(const Call& call, std::size_t i) {
  const std::int64_t number = protocol::ParseInteger(call.args[i]).value_or(0);
  const auto shard = static_cast<cluster::ShardNumber>(number);
  if (number == shard && cluster::IsShardNumber(shard)) return shard;
  return InvalidArgument("expected the number of a shard, as BEACH.CLUSTER STATUS lists it");
}

// Returns the layout in which the databases from argument 2 to before `end` are hashed.
Result<cluster::Layout> LayoutArguments(const Call& call, std::size_t end) {
  if (end == 2) return InvalidArgument("name at least one database whose keys are to be hashed");
  cluster::Layout layout;
  for (std::size_t i = 2; i < end; ++i) {
    const Result<std::uint8_t> database = call.Database(i);
    if (!database.ok()) {
      return InvalidArgument(
          fmt::format("cannot hash database '{}': expected a number from 0 to {}",
                      EscapeBytes(call.args[i]), cluster::Layout::kDatabases - 1));
    }
    layout.kinds[*database] = cluster::Layout::kHashed;
  }
  return layout;
}

Status AuditRequests(Call& call, const cluster::Layout& layout) {
  constexpr std::uint64_t kAuditNanos = 10 * kSecond;
  Service& service = call.service;
  if (!service.shard_audit.Begin(layout))
    return TryAgain("another dry run is watching this node; repeat this one in ten seconds");
  const std::function<bool()> is_abandoned = AbandonmentOf(call);
  const std::uint64_t end = service.clock.MonotonicNanos() + kAuditNanos;
  const auto is_complete = [&] { return service.clock.MonotonicNanos() >= end; };
  while (!is_complete() && !is_abandoned() && !service.stopping)
    service.clock.SleepNanos(50 * kMillisecond);
  const std::string findings = service.shard_audit.End();
  if (!is_complete()) return TryAgain("the dry run was interrupted; repeat it");
  return Call::Replied(call.reply.Text(findings));
}

Status CarryOutShardingRequest(Call& call, ShardingRequest request) {
  request.is_abandoned = AbandonmentOf(call);
  ASSIGN_OR_RETURN(const std::string outcome, call.service.sharding->Administer(request));
  return Call::Replied(call.reply.Text(outcome));
}

Status BeginSharding(Call& call) {
  const bool is_dry_run = call.Is(call.args.size() - 1, "dry-run");
  ASSIGN_OR_RETURN(const cluster::Layout layout,
                   LayoutArguments(call, call.args.size() - (is_dry_run ? 1 : 0)));
  const auto status = ShardingStatusOf(call.service);
  if (status != nullptr && status->settings.layout != layout) {
    return InvalidArgument(
        "the cluster is already sharded with other hashed databases, which cannot change; "
        "BEACH.CLUSTER STATUS lists them");
  }
  if (is_dry_run) return AuditRequests(call, layout);
  // A script may repeat the command, for example after a lost reply.
  if (status != nullptr)
    return Call::Replied(call.reply.Text("The cluster is already sharded with these databases."));
  return CarryOutShardingRequest(call, {.what = ShardingRequest::What::kShard, .layout = layout});
}

// Parses TRANSFER [member] [SHARD number].
Result<ShardingRequest> TransferRequestOf(const Call& call) {
  ShardingRequest request{.what = ShardingRequest::What::kTransfer};
  std::size_t end = call.args.size();
  if (end >= 4 && call.Is(end - 2, "shard")) {
    ASSIGN_OR_RETURN(request.shard, ShardNumberArgument(call, end - 1));
    end -= 2;
  }
  if (end > 3) return SyntaxError();
  if (end == 3) {
    ASSIGN_OR_RETURN(request.to, MemberArgument(call, 2));
  }
  return request;
}

Result<ShardingRequest> ShardingRequestOf(const Call& call, std::string_view subcommand) {
  using enum ShardingRequest::What;
  if (subcommand == "transfer") return TransferRequestOf(call);
  if (subcommand == "balance") {
    if (!call.Is(2, "on") && !call.Is(2, "off")) return SyntaxError();
    return ShardingRequest{.what = kBalance, .on = call.Is(2, "on")};
  }
  if (subcommand == "remove") {
    const bool force = call.Is(3, "force");
    if (call.args.size() > (force ? 4 : 3)) return SyntaxError();
    ASSIGN_OR_RETURN(const std::string member, MemberArgument(call, 2));
    return ShardingRequest{.what = kRemove, .from = member, .force = force};
  }
  ASSIGN_OR_RETURN(const cluster::ShardNumber shard, ShardNumberArgument(call, 2));
  if (subcommand == "split") return ShardingRequest{.what = kSplit, .shard = shard};
  ASSIGN_OR_RETURN(const std::string from, MemberArgument(call, 3));
  ASSIGN_OR_RETURN(const std::string to, MemberArgument(call, 4));
  return ShardingRequest{.what = kMove, .shard = shard, .from = from, .to = to};
}

}  // namespace

bool ConcernsShards(const Call& call, std::string_view subcommand) {
  // A removal must not bypass the draining in the moment between the seal and the first status.
  if (subcommand == "remove" || subcommand == "transfer")
    return call.service.is_sharded() || ShardingStatusOf(call.service) != nullptr;
  return subcommand == "shard" || subcommand == "split" || subcommand == "move" ||
         subcommand == "balance";
}

Status AdministerShards(Call& call, std::string_view subcommand) {
  const Error starting = TryAgain("this node is still starting; see BEACH.CLUSTER STATUS");
  if (call.service.sharding == nullptr) return starting;
  if (subcommand == "shard") return BeginSharding(call);
  ASSIGN_OR_RETURN(const ShardingRequest request, ShardingRequestOf(call, subcommand));
  if (ShardingStatusOf(call.service) != nullptr) return CarryOutShardingRequest(call, request);
  return call.service.is_sharded() ? starting : NotShardedError();
}

Error NotShardedError() {
  return InvalidArgument(
      "the cluster is not sharded; `beach cluster shard --hash DATABASES` turns sharding on");
}

Result<std::string> MemberArgument(const Call& call, std::size_t i) {
  constexpr std::size_t kTargetBytesMax = 300;
  // An empty name would be a prefix of every member's ID.
  if (call.args[i].empty() || call.args[i].size() > kTargetBytesMax)
    return InvalidArgument("expected a member's ID or an address, of 1 to 300 bytes");
  return std::string(call.args[i]);
}

std::function<bool()> AbandonmentOf(const Call& call) {
  return [&pipeline = call.pipeline] {
    return pipeline.abandoned() || pipeline.wait.end != WaitEnd::kNone;
  };
}

}  // namespace beachdb::service
