// Implements BEACH.CLUSTER, with which an operator inspects a cluster and changes its members.
#include <string>

#include "base/try.h"
#include "commands/shard_admin.h"
#include "commands/subcommands.h"
#include "commands/table.h"
#include "reports/archive_report.h"
#include "reports/cluster_report.h"
#include "reports/shard_facts.h"
#include "server_base/cluster_control.h"
#include "service/call.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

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
  request.force = request.what == kRemove && call.Is(3, "force");
  if (call.args.size() > (request.force ? 4 : 3)) return SyntaxError();
  if (call.args.size() == 2) return request;
  ASSIGN_OR_RETURN(request.target, MemberArgument(call, 2));
  return request;
}

// Carries out COMPARE or STEP-TIME for one shard of a sharded cluster (see spanning_admin.h).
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
    const auto status = control->status();
    const auto sharding = ShardingStatusOf(call.service);
    return Call::Replied(call.reply.Text(
        json ? WithArchiveJson(call.shard(), ClusterStatusJson(*status, sharding.get()))
             : WithArchiveText(call.shard(), ClusterStatusText(*status, sharding.get()))));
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

std::span<const CommandRow> ClusterAdminCommands() {
  // clang-format off
  static constexpr CommandRow kCommands[] = {
      {{"beach.cluster", -2, Route::kMaintenance, kNoKey, AdministerCluster, "subcommand [argument ...]", kAdmin}, {"beach", 0, "Reports the state of the cluster and changes its members.", "O(n) for n members"}},
  };
  // clang-format on
  return kCommands;
}

}  // namespace beachdb::service
