#include "sharding/shared_state_repair.h"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "protocol/answer.h"
#include "service/sharded/shared_state.h"
#include "service/time_units.h"

namespace beachdb::sharding {

void SharedStateRepair::Advance(const ShardMap& map, std::uint64_t now) {
  now_ = now;
  const std::shared_ptr<const service::ShardView> view = service_.shard_view();
  if (view == nullptr) return;
  const service::ShardRoute& first = view->RouteOf(0);
  const ShardMap::Shard* const led = map.FindShard(first.number);
  if (led == nullptr || led->leader != map.self() || first.replica == nullptr) return Reset();
  CollectReplies();
  const decltype(source_) source(first.number, led->term, first.replica->shared_changes,
                                 revision_min_);
  if (std::exchange(source_, source) != source) Reset();

  bool needs_copy = false;
  for (const service::ShardRoute& route : std::span(view->shards).subspan(1)) {
    const ShardMap::Shard* const shard = map.FindShard(route.number);
    if (shard == nullptr || shard->leader == 0 ||
        progress_[route.number].confirmed_term == shard->term)
      continue;
    if (copy_.empty()) return Send(first, led->term, "export", std::to_string(revision_min_));
    needs_copy = true;
    if (requests_.size() * copy_.size() < service::kSharedCopiesBytesMax)
      Send(route, shard->term, "import", copy_);
  }
  if (!needs_copy) SetCopy({});
}

void SharedStateRepair::Reset() {
  for (const auto& [shard, request] : std::exchange(requests_, {})) request.pipeline->Abandon();
  progress_.clear();
  SetCopy({});
}

void SharedStateRepair::SetCopy(std::string copy) {
  copy_.swap(copy);
  charge_.Set(copy_.size());
}

void SharedStateRepair::Send(const service::ShardRoute& shard, std::uint64_t term,
                             std::string_view form, std::string_view argument) {
  constexpr std::uint64_t kTimeout = 10 * service::kSecond;
  if (requests_.contains(shard.number) || now_ < progress_[shard.number].retry_at) return;
  const auto pipeline = std::make_shared<service::Pipeline>(0, service_.memory);
  const auto is_complete = std::make_shared<std::atomic<bool>>(false);
  pipeline->SetShard(shard.observer);
  pipeline->route = service::Route::kWrite;
  pipeline->client.dialect = protocol::Dialect::kUnframed;
  pipeline->client.login = service::ServerLogin(service_.users);
  pipeline->client.timeout = kTimeout;
  pipeline->on_complete = [is_complete](const service::PipelineRef& /*ended*/) {
    *is_complete = true;
  };
  const std::array<std::string_view, 3> args = {"beach.shared", form, argument};
  pipeline->Add({.spec = service_.commands.Find(args[0])}, args);
  pipeline->Account();
  pipeline->Send();
  requests_[shard.number] = {pipeline, is_complete, term, now_ + kTimeout};
  service_.host.Submit(pipeline);
}

void SharedStateRepair::CollectReplies() {
  constexpr std::uint64_t kWarningInterval = 600 * service::kSecond;
  std::erase_if(requests_, [this](const auto& entry) {
    const auto& [shard, request] = entry;
    if (!*request.is_complete && now_ < request.deadline) return false;
    const Status taken = TakeReply(shard, request);
    if (taken.ok()) return true;
    // One failure is normal in an election or a split.
    const bool is_repeated = std::exchange(progress_[shard].retry_at, now_ + service::kSecond) != 0;
    if (is_repeated && now_ >= next_warning_at_) {
      next_warning_at_ = now_ + kWarningInterval;
      service_.logger.Warning(fmt::format(
          "copying the functions and the stored options has failed at shard {}, and is retried: {}",
          shard, taken.error().message()));
    }
    return true;
  });
}

Status SharedStateRepair::TakeReply(cluster::ShardNumber shard, const Request& request) {
  if (!*request.is_complete || !request.pipeline->done()) {
    request.pipeline->Abandon();
    return Error(Code::kBusy, "the shard has not answered");
  }
  ASSIGN_OR_RETURN(Answer answer, protocol::DecodeAnswer(request.pipeline->replies));
  RETURN_IF_ERROR(answer.status);
  progress_[shard] = {request.term};
  if (answer.bytes) SetCopy(*std::move(answer.bytes));
  revision_min_ = std::max(revision_min_, static_cast<std::uint64_t>(answer.integer.value_or(0)));
  return OkStatus();
}

}  // namespace beachdb::sharding
