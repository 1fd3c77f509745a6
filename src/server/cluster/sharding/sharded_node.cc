#include "sharding/sharded_node.h"

#include <utility>

#include "base/try.h"
#include "service/errors.h"
#include "sharding/backup_run.h"
#include "sharding/balancer.h"
#include "sharding/coordinator.h"
#include "sharding/replica_directories.h"
#include "sharding/root_duties.h"
#include "sharding/shard_admin.h"

namespace beachdb::sharding {

ShardedNode::ShardedNode() = default;
ShardedNode::~ShardedNode() = default;

Status ShardedNode::Start(ShardingContext context) {
  cluster::ClusterNode& root = context.root;
  const service::Shard& shard = context.service.shard();
  // A node that leaves the lobby has an empty directory, because a rejoin sets its replicas aside.
  std::optional<ShardsFile> file;
  if (!root.is_in_lobby()) {
    ASSIGN_OR_RETURN(file, LoadShardsFile(shard.db.fs(), shard.directory, root.status()->self));
  }
  MutexLock lock(mu_);
  context_ = std::make_unique<const ShardingContext>(std::move(context));
  if (const std::optional<cluster::SealRecord> seal = root.seal(); seal && !file)
    file = {.node = root.status()->self, .layout = seal->seal.layout};
  may_begin_ = !file;
  return file ? Begin(*file, std::nullopt) : OkStatus();
}

Status ShardedNode::Begin(const ShardsFile& file, std::optional<std::uint64_t> root_seal_index) {
  coordinator_ = std::make_unique<Coordinator>(*context_, file);
  return coordinator_->Start(root_seal_index);
}

void ShardedNode::OnRootChange() {
  MutexLock lock(mu_);
  if (coordinator_ != nullptr) return coordinator_->OnRootChange();
  const std::optional<cluster::SealRecord> seal = may_begin_ ? context_->root.seal() : std::nullopt;
  if (!seal) return;
  may_begin_ = false;
  const Status begun = Begin({.node = context_->root.status()->self, .layout = seal->seal.layout},
                             seal->is_retired ? std::nullopt : std::optional(seal->index));
  if (begun.ok()) return;
  const ShardingContext& context = *context_;
  const MutexUnlock unlock(mu_);
  if (context.on_fatal) context.on_fatal(begun.error());
  context.service.shard().health.Halt(begun.error());
}

Coordinator* ShardedNode::coordinator() const {
  MutexLock lock(mu_);
  return coordinator_.get();
}

std::shared_ptr<const Holdings> ShardedNode::holdings() const {
  const Coordinator* const running = coordinator();
  return running != nullptr ? running->holdings() : std::make_shared<const Holdings>();
}

void ShardedNode::HandOver() {
  const std::shared_ptr<const Holdings> held = holdings();
  for (const auto& [shard, open] : held->open) open->replica().BeginHandOver();
  for (const auto& [shard, open] : held->open) open->replica().HandOver();
}

void ShardedNode::CancelAdministration() {
  {
    MutexLock lock(mu_);
    is_cancelled_ = true;
  }
  const std::shared_ptr<const Holdings> held = holdings();
  for (const auto& [shard, open] : held->open) open->replica().CancelAdministration();
}

void ShardedNode::UploadRest() {
  if (Coordinator* const running = coordinator()) running->UploadRest();
}

void ShardedNode::StopThreads() {
  {
    MutexLock lock(mu_);
    may_begin_ = false;
  }
  if (Coordinator* const running = coordinator()) running->Stop();
}

Status ShardedNode::CloseDatabases() {
  Status first_error;
  const std::shared_ptr<const Holdings> held = holdings();
  for (const auto& [shard, open] : held->open) {
    const Status closed = open->CloseDatabase();
    if (first_error.ok()) first_error = closed;
  }
  return first_error;
}

std::vector<std::shared_ptr<service::Shard>> ShardedNode::replicas() const {
  const std::shared_ptr<const Holdings> held = holdings();
  std::vector<std::shared_ptr<service::Shard>> shards;
  shards.reserve(held->open.size());
  for (const auto& [shard, open] : held->open) shards.push_back(open->replica().shard());
  return shards;
}

std::shared_ptr<const cluster::ShardingStatus> ShardedNode::status() const {
  MutexLock lock(mu_);
  if (coordinator_ == nullptr) return nullptr;
  const std::shared_ptr<const ShardMap> map = coordinator_->map();
  if (map == described_map_) return status_;
  const std::vector<std::string> own_problems = coordinator_->holdings()->problems;
  const BalancerOptions options = BalancerOptionsOf(context_->service.settings);
  auto described = std::make_shared<cluster::ShardingStatus>();
  {
    const MutexUnlock unlock(mu_);
    *described = DescribeShards(*map, options);
  }
  described->problems.insert(described->problems.end(), own_problems.begin(), own_problems.end());
  described_map_ = map;
  return status_ = std::move(described);
}

Result<std::string> ShardedNode::Administer(const cluster::ShardingRequest& request) {
  MutexLock lock(mu_);
  if (context_ == nullptr || is_cancelled_)
    return service::TryAgain("the server is starting or stopping; ask another node");
  const OperatorCall::Hooks hooks{.map =
                                      [this] {
                                        const Coordinator* const running = coordinator();
                                        return running != nullptr ? running->map() : nullptr;
                                      },
                                  .is_cancelled =
                                      [this] {
                                        MutexLock inner(mu_);
                                        return is_cancelled_;
                                      }};
  const ShardingContext& context = *context_;
  Coordinator* const sharded = coordinator_.get();
  const MutexUnlock unlock(mu_);
  if (request.what != cluster::ShardingRequest::What::kBackup)
    return ShardAdmin(context, request, hooks).Run();
  if (sharded == nullptr) return service::TryAgain("this node is still starting its shards");
  return RunBackup(context, request, hooks, sharded->backups());
}

}  // namespace beachdb::sharding
