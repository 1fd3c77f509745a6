#include "replication/observers/remote_read_server.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "replication/forwarding/forwarded_pipeline.h"
#include "service/evaluator.h"
#include "service/session/cursors.h"

namespace beachdb::cluster {
namespace {

bool IsWellFormedRead(const RemoteRead& read) {
  const auto has_members = [](const Forward::Item& item) { return item.members > 0; };
  const bool runs_in_pool = read.route == service::Route::kRead ||
                            read.route == service::Route::kScan ||
                            read.route == service::Route::kMaintenance;
  return runs_in_pool && IsWellFormed(read.forward) &&
         std::ranges::none_of(read.forward.commands, has_members);
}

void DropRead(service::Pipeline& pipeline) {
  pipeline.Abandon();
  pipeline.wait.end = service::WaitEnd::kTimeout;  // This stops a maintenance command that waits.
}

}  // namespace

RemoteReadServer::RemoteReadServer(const NodeContext& context)
    : context_(context), completed_(std::make_shared<Inbox<std::vector<service::PipelineRef>>>()) {
  completed_->SetWake([this] { context_.shared.loop_inbox.Notify(); });
}

RemoteReadServer::~RemoteReadServer() {
  completed_->SetWake(nullptr);
  while (!origins_.empty()) OnLinkChange(origins_.begin()->first);
}

void RemoteReadServer::OnRead(NodeId from, const RemoteRead& read) {
  service::Service& service = context_.service;
  if (!IsWellFormedRead(read))
    return context_.logger.Warning("ignoring a malformed read from node " + IdText(from));
  Origin& origin = origins_[from];
  // The connection number only makes the queue of expensive commands fair between the nodes.
  auto pipeline = std::make_shared<service::Pipeline>(from, service.memory, origin.memory);
  if (!origin.reads.emplace(read.forward.id.sequence, pipeline).second) return;
  pipeline->origin = {from, read.forward.id.process, read.forward.id.sequence};
  pipeline->SetShard(context_.shard.shared_from_this());
  pipeline->route = read.route;
  pipeline->client.dialect = read.forward.dialect;
  pipeline->reads.latest = read.reads_latest;
  if (read.route == service::Route::kScan)
    pipeline->client.scans = std::make_shared<service::OpenScans>();
  pipeline->on_complete = [weak = std::weak_ptr(completed_)](service::PipelineRef completed) {
    if (const auto inbox = weak.lock())
      inbox->Post([&](auto& pipelines) { pipelines.push_back(std::move(completed)); });
  };
  if (!FillPipeline(service, *pipeline, read.forward).ok())
    return Finish(*pipeline, RemoteReadResult::IfNone::kNoMemory);
  for (const service::Command& command : pipeline->commands()) {
    if (command.spec == nullptr || !command.spec->NeedsBarrier()) continue;
    pipeline->reads.data = true;
    pipeline->reads.bodies = pipeline->reads.bodies || command.spec->has(service::kReadsBodies);
  }
  if (EndIfHopeless(*pipeline)) return;
  if (!read.reads_latest) return Submit(pipeline);
  awaits_barrier_.push_back({std::move(pipeline), context_.shard.log.RequestBarrier()});
}

void RemoteReadServer::OnEndReads(NodeId from, const EndReads& ended) {
  const auto origin = origins_.find(from);
  if (origin == origins_.end()) return;
  for (const std::uint64_t sequence : ended.sequences) {
    if (const auto read = origin->second.reads.extract(sequence)) DropRead(*read.mapped());
  }
}

void RemoteReadServer::OnLinkChange(NodeId node) {
  const auto origin = origins_.extract(node);
  if (!origin) return;
  for (const auto& [sequence, pipeline] : origin.mapped().reads) DropRead(*pipeline);
}

bool RemoteReadServer::Serves(const service::Pipeline& pipeline) const {
  const service::Shard& shard = context_.shard;
  return shard.serves_reads &&
         (pipeline.reads.latest ? shard.log.Available() : shard.log.AvailableForStaleReads()).ok();
}

bool RemoteReadServer::EndIfHopeless(const service::Pipeline& pipeline) {
  if (pipeline.abandoned()) return true;
  if (Serves(pipeline)) return false;
  Finish(pipeline, RemoteReadResult::IfNone::kReturned);
  return true;
}

void RemoteReadServer::Submit(const service::PipelineRef& pipeline) {
  pipeline->timing = {.sent = context_.Now()};
  if (pipeline->Requeue()) context_.service.host.Submit(pipeline);
}

void RemoteReadServer::Finish(const service::Pipeline& pipeline, RemoteReadResult::IfNone if_none) {
  Origin& origin = origins_.at(pipeline.origin.node);
  results_.push_back(ChargedMessage(pipeline.origin.node,
                                    RemoteReadResult{ResultOf(pipeline), if_none},
                                    context_.service.memory, origin.memory));
  origin.reads.erase(pipeline.origin.sequence);
}

std::uint64_t RemoteReadServer::NextStepAt() const {
  std::uint64_t next = UINT64_MAX;
  for (const service::PipelineRef& pipeline : awaits_time_) {
    if (const std::uint64_t until = pipeline->evaluation.postponed_until; until != 0)
      next = std::min(next, until);
  }
  return next;
}

void RemoteReadServer::Advance(std::vector<OutgoingMessage>& out) {
  for (service::PipelineRef& pipeline : completed_->Take()) {
    if (pipeline->abandoned()) continue;
    if (pipeline->next == 0 && pipeline->evaluation.awaits_time()) {
      awaits_time_.push_back(std::move(pipeline));
    } else {
      Finish(*pipeline, RemoteReadResult::IfNone::kReturned);
    }
  }
  if (!completed_->PrepareToSleep()) context_.shared.loop_inbox.Notify();

  while (!awaits_barrier_.empty() &&
         context_.shared.barriers.HasPassed(awaits_barrier_.front().barrier)) {
    Submit(awaits_barrier_.front().pipeline);
    awaits_barrier_.pop_front();
  }
  std::erase_if(awaits_time_, [this](const service::PipelineRef& pipeline) {
    if (EndIfHopeless(*pipeline)) return true;
    if (!service::HasReachedAwaitedTime(*pipeline)) return false;
    Submit(pipeline);
    return true;
  });
  if (!awaits_barrier_.empty() && context_.Now() >= sweep_at_) {
    sweep_at_ = context_.Now() + 100 * kMillisecond;
    std::erase_if(awaits_barrier_,
                  [this](const AwaitsBarrier& read) { return EndIfHopeless(*read.pipeline); });
  }
  std::ranges::move(results_, std::back_inserter(out));
  results_.clear();
}

}  // namespace beachdb::cluster
