#include "daemon/shard_call.h"

#include <utility>

#include "base/try.h"
#include "service/errors.h"
#include "service/time_units.h"

namespace beachdb::server {
namespace {

constexpr std::uint64_t kShardCallTimeout = 5 * service::kSecond;

Error ShardHasNotRunCall() { return service::TryAgain("the cluster has no leader at the moment"); }

}  // namespace

std::shared_ptr<service::Shard> FirstShard(const service::Service& service) {
  const std::shared_ptr<const service::ShardView> view = service.shard_view();
  return view != nullptr ? view->RouteOf(0).observer : service.shard().shared_from_this();
}

ShardCall::ShardCall(std::shared_ptr<service::Shard> shard, service::Arguments args,
                     std::optional<service::Login> login)
    : clock_(shard->service.clock),
      pipeline_(std::make_shared<service::Pipeline>(0, shard->service.memory)) {
  service::Service& service = shard->service;
  const service::CommandSpec* const spec = service.commands.Find(args[0]);
  pipeline_->SetShard(std::move(shard));
  pipeline_->route = spec->route;
  pipeline_->reads.data = pipeline_->reads.latest = spec->NeedsBarrier();
  pipeline_->client.dialect = protocol::Dialect::kUnframed;
  pipeline_->client.login = login ? *std::move(login) : service::ServerLogin(service.users);
  pipeline_->client.timeout = kShardCallTimeout;
  pipeline_->on_complete = [is_complete = is_complete_](const service::PipelineRef& /*ended*/) {
    *is_complete = true;
  };
  pipeline_->Add({.spec = spec}, args);
  pipeline_->Account();
  pipeline_->Send();
  service.host.Submit(pipeline_);
}

std::optional<Result<Answer>> ShardCall::Poll() const {
  if (!*is_complete_) return std::nullopt;
  if (!pipeline_->done()) return ShardHasNotRunCall();
  Result<Answer> answer = protocol::DecodeAnswer(pipeline_->replies);
  if (answer.ok() && !answer->status.ok()) return answer->status.error();
  return answer;
}

Result<Answer> ShardCall::Await(const std::atomic<bool>& stopping) {
  const std::uint64_t began = clock_.MonotonicNanos();
  for (std::uint64_t waited = 0; waited < kShardCallTimeout && !stopping;
       waited = clock_.MonotonicNanos() - began) {
    if (std::optional<Result<Answer>> answer = Poll()) return *std::move(answer);
    clock_.SleepNanos(service::kMillisecond / 4);
  }
  if (pipeline_->Abandon()) return ShardHasNotRunCall();
  return service::UnknownOutcome("the leader has not answered in time");
}

}  // namespace beachdb::server
