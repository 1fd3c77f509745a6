// Implements BEACH.CLUSTER, with which an operator inspects and changes a cluster.
#include "commands/cluster_admin.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "commands/subcommands.h"
#include "commands/table.h"
#include "reports/archive_report.h"
#include "reports/cluster_report.h"
#include "reports/node_stats.h"
#include "reports/shard_facts.h"
#include "server_base/cluster_control.h"
#include "server_base/shard_status.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/time_units.h"

namespace beachdb::service {
namespace {

Error NotShardedError() {
  return InvalidArgument(
      "the cluster is not sharded; `beach cluster shard --hash DATABASES` turns sharding on");
}

// Returns argument i, which names a member.
Result<std::string> MemberArgument(const Call& call, std::size_t i) {
  constexpr std::size_t kTargetBytesMax = 300;
  // An empty name would be a prefix of every member's ID.
  if (call.args[i].empty() || call.args[i].size() > kTargetBytesMax)
    return InvalidArgument("expected a member's ID or an address, of 1 to 300 bytes");
  return std::string(call.args[i]);
}

// ---- shards -------------------------------------------------------------------------------------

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

// Replies with the requests that `layout` would refuse, after watching for `watch_nanos`.
Status AuditRequests(Call& call, const cluster::Layout& layout, std::uint64_t watch_nanos) {
  Service& service = call.service;
  ShardAudit& audit = service.shard_audit;
  const std::uint64_t earlier_requests = audit.requests;
  audit.dry_runs.Add();
  const std::function<bool()> is_abandoned = AbandonmentOf(call);
  const std::uint64_t end = service.clock.MonotonicNanos() + watch_nanos;
  const auto is_complete = [&] { return service.clock.MonotonicNanos() >= end; };
  while (!is_complete() && !is_abandoned() && !service.stopping)
    service.clock.SleepNanos(50 * kMillisecond);
  audit.dry_runs.Subtract();
  if (!is_complete()) return TryAgain("the dry run was interrupted; repeat it");
  const std::uint64_t now = service.clock.MonotonicNanos();
  const ShardAudit::Report report = audit.ReportFor(layout, now);
  JsonObject json;
  json.Add("requests", audit.requests - earlier_requests);
  json.Raw("refused", report.refused).Raw("pipelines", report.pipelines);
  json.Add("counted_seconds",
           (service.is_sharded() ? watch_nanos : now - service.started) / kSecond);
  return Call::Replied(call.reply.Text(json.Text()));
}

Status CarryOutShardingRequest(Call& call, ShardingRequest request) {
  request.is_abandoned = AbandonmentOf(call);
  ASSIGN_OR_RETURN(const std::string outcome, call.service.sharding->Administer(request));
  return Call::Replied(call.reply.Text(outcome));
}

Status BeginSharding(Call& call) {
  const bool is_now = call.Is(call.args.size() - 1, "now");
  const std::size_t last = call.args.size() - (is_now ? 2 : 1);
  const bool is_dry_run = call.Is(last, "dry-run");
  ASSIGN_OR_RETURN(const cluster::Layout layout,
                   LayoutArguments(call, is_dry_run ? last : call.args.size()));
  const auto status = ShardingStatusOf(call.service);
  if (status != nullptr && status->settings.layout != layout) {
    return InvalidArgument(
        "the cluster is already sharded with other hashed databases, which cannot change; "
        "BEACH.CLUSTER STATUS lists them");
  }
  if (is_dry_run) return AuditRequests(call, layout, is_now ? 0 : 10 * kSecond);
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
    const bool cancels = call.Is(3, "cancel");
    if (call.args.size() > (force || cancels ? 4 : 3)) return SyntaxError();
    ASSIGN_OR_RETURN(const std::string member, MemberArgument(call, 2));
    return ShardingRequest{
        .what = cancels ? kCancelRemoval : kRemove, .from = member, .force = force};
  }
  if (subcommand == "replace") {
    ASSIGN_OR_RETURN(const std::string member, MemberArgument(call, 2));
    return ShardingRequest{.what = kReplace, .from = member};
  }
  ASSIGN_OR_RETURN(const cluster::ShardNumber shard, ShardNumberArgument(call, 2));
  if (subcommand == "split") return ShardingRequest{.what = kSplit, .shard = shard};
  ASSIGN_OR_RETURN(const std::string from, MemberArgument(call, 3));
  ASSIGN_OR_RETURN(const std::string to, MemberArgument(call, 4));
  return ShardingRequest{.what = kMove, .shard = shard, .from = from, .to = to};
}

// Returns whether the subcommand concerns shards. Some do so only in a sharded cluster.
bool ConcernsShards(const Call& call, std::string_view subcommand) {
  // A removal must not bypass the draining in the moment between the seal and the first status.
  if (subcommand == "remove" || subcommand == "replace" || subcommand == "transfer")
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

// ---- the whole cluster --------------------------------------------------------------------------

Result<cluster::AdminRequest> AdminRequestOf(const Call& call, std::string_view subcommand) {
  using enum cluster::AdminRequest::What;
  cluster::AdminRequest request;
  if (subcommand == "add") request.what = kAdd;
  if (subcommand == "remove") request.what = kRemove;
  if (subcommand == "replace") request.what = kReplace;
  if (subcommand == "transfer") request.what = kTransfer;
  if (subcommand == "step-time") {
    request.what = kStepTime;
    request.force = call.Is(2, "force");
    if (call.args.size() > (request.force ? 3 : 2)) return SyntaxError();
    return request;
  }
  if (call.args.size() >= 4 && call.Is(call.args.size() - 2, "shard") &&
      (request.what == kCompare || request.what == kTransfer))
    return NotShardedError();
  if (request.what == kCompare && call.args.size() > 2) return SyntaxError();
  if (request.what == kRemove && call.Is(3, "cancel"))
    return InvalidArgument("only a sharded cluster drains a member, so there is nothing to cancel");
  request.force = request.what == kRemove && call.Is(3, "force");
  if (call.args.size() > (request.force ? 4 : 3)) return SyntaxError();
  if (call.args.size() == 2) return request;
  ASSIGN_OR_RETURN(request.target, MemberArgument(call, 2));
  return request;
}

// Carries out COMPARE or STEP-TIME for one shard of a sharded cluster (see spanning_admin.cc).
Result<std::string> AdministerOwnShard(const Call& call, cluster::AdminRequest request) {
  const Shard& shard = call.shard();
  request.is_abandoned = [&shard, has_left = request.is_abandoned] {
    return shard.sealed || has_left();
  };
  Result<std::string> outcome = shard.group->Administer(request);
  if (outcome.ok() || outcome.error().code() == Code::kCorruption || shard.serves_reads)
    return outcome;
  return TryAgain("it has split, or its replica has moved; repeat the command");
}

Status AdministerCluster(Call& call) {
  ASSIGN_OR_RETURN(const std::string_view subcommand, CheckSubcommand(call));
  if (subcommand == "help") return ReplyHelp(call);
  cluster::ClusterControl* const control = call.service.cluster;
  if (control == nullptr) {
    return InvalidArgument(
        "this server is not a node of a cluster: start it with --cluster auto, init or join");
  }
  if (subcommand == "status") {
    const bool json = call.Is(2, "json");
    if (call.args.size() > (json ? 3 : 2)) return SyntaxError();
    const cluster::ClusterStatus status = ClusterStatusOf(call.service);
    const auto sharding = ShardingStatusOf(call.service);
    return Call::Replied(call.reply.Text(
        json ? WithArchiveJson(call.shard(), ClusterStatusJson(status, sharding.get()))
             : WithArchiveText(call.shard(), ClusterStatusText(status, sharding.get()))));
  }
  if (ConcernsShards(call, subcommand)) return AdministerShards(call, subcommand);
  ASSIGN_OR_RETURN(cluster::AdminRequest request, AdminRequestOf(call, subcommand));
  request.is_abandoned = AbandonmentOf(call);
  ASSIGN_OR_RETURN(const std::string outcome, call.shard().layout
                                                  ? AdministerOwnShard(call, request)
                                                  : control->Administer(request));
  return Call::Replied(call.reply.Text(outcome));
}

}  // namespace

std::function<bool()> AbandonmentOf(const Call& call) {
  return [&pipeline = call.pipeline] {
    return pipeline.abandoned() || pipeline.wait.end != WaitEnd::kNone;
  };
}

std::span<const CommandRow> ClusterAdminCommands() {
  static constexpr CommandRow kCommands[] = {
      {{.name = "beach.cluster",
        .arity = -2,
        .route = Route::kMaintenance,
        .run = AdministerCluster,
        .flags = kAdmin},
       {.syntax = "subcommand [argument ...]",
        .summary = "Reports the state of the cluster and changes its members.",
        .cost = "O(n) for n members"}},
  };
  return kCommands;
}

}  // namespace beachdb::service
