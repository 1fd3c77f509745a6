#include "replication/forwarding/forward_receiver.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "replication/forwarding/forwarded_pipeline.h"
#include "service/notify/tracking.h"
#include "service/write/watches.h"

namespace beachdb::cluster {
namespace {

using service::Special;

ForwardResult RecordOf(const service::Pipeline& pipeline) {
  // Small replies are logged, so that the client gets them even if the leader dies. The effect of a
  // SELECT inside a transaction is known only after the commit, so it needs the leader's reply.
  constexpr std::size_t kLoggedReplyBytesMax = 8u << 10;  // including their tickets and read keys
  constexpr std::size_t kTicketOverheadBytes = 20;
  const auto selects = [](const service::Command& command) {
    return command.spec != nullptr && command.spec->is(Special::kSelect);
  };
  ForwardResult record = ResultOf(pipeline);
  record.selected.reset();
  std::size_t bytes = pipeline.replies.size();
  for (const ReceiptTicket& ticket : record.tickets)
    bytes += ticket.queue.size() + kTicketOverheadBytes;
  for (const std::string& key : pipeline.outcome.read_keys) bytes += key.size() + 1;
  if (bytes > kLoggedReplyBytesMax || std::ranges::any_of(pipeline.commands(), selects)) {
    record.replies.reset();
    record.tickets.clear();
    record.details.reset();
  }
  return record;
}

// Maps each client key of the write set to its Change::writer, or to 0 if it has several writers.
std::map<std::string_view, std::uint64_t> SoleWriters(const service::WriteSet& writes) {
  using enum service::Change::What;
  std::map<std::string_view, std::uint64_t> writers;
  for (const service::Change& change : writes.changes()) {
    if ((change.what != kPut && change.what != kDelete) || !service::IsTrackable(change.key))
      continue;
    std::uint64_t& writer = writers.emplace(change.key, change.writer).first->second;
    if (writer != change.writer) writer = 0;
  }
  return writers;
}

}  // namespace

void ForwardReceiver::Reset(std::uint64_t term) {
  term_ = term;
  origins_.clear();
  fences_.clear();
  Drop([](const service::Pipeline& pipeline) { return pipeline.is_forwarded(); });
}

void ForwardReceiver::Drop(const std::function<bool(const service::Pipeline&)>& selects) {
  runnable_.RemoveIf(selects);
  context_.shard.waiters.RemoveIf(selects);
}

void ForwardReceiver::OnLinkChange(NodeId node) {
  Origin& origin = origins_[node];
  origin = {origin.fence};
  Drop([node](const service::Pipeline& pipeline) {
    return pipeline.origin.node == node && pipeline.wait.command == pipeline.next;
  });
}

bool ForwardReceiver::MayRun(const service::Pipeline& pipeline) const {
  const auto found = origins_.find(pipeline.origin.node);
  if (found == origins_.end() || found->second.link != pipeline.origin.link) return false;
  const ForwardId& fence = found->second.fence;
  return fence.process != pipeline.origin.process || fence.sequence < pipeline.origin.sequence;
}

void ForwardReceiver::AnnounceWait(const service::Pipeline& pipeline) {
  const WaitBegun begun{{pipeline.origin.process, pipeline.origin.sequence},
                        pipeline.wait.wanted.memo};
  output_.to_loop.messages.push_back({pipeline.origin.node, EncodeMessage(begun)});
}

void ForwardReceiver::OnEndWait(NodeId from, const EndWait& end) {
  const auto& waits = origins_[from].waits;
  const auto found = waits.find(end.id.sequence);
  const service::PipelineRef pipeline = found != waits.end() ? found->second.lock() : nullptr;
  if (pipeline != nullptr && pipeline->origin.process == end.id.process)
    context_.shard.waiters.Interrupt(pipeline, end.why);
}

std::shared_ptr<service::Watch> ForwardReceiver::WatchFor(Origin& origin, const Forward& forward,
                                                          const Forward::Item& item) {
  const auto found = origin.watches.find(item.watch);
  std::shared_ptr<service::Watch> watch =
      found != origin.watches.end() && !item.watch_is_new ? found->second : nullptr;
  if (watch == nullptr) {
    watch = context_.shard.watches.Begin(context_.service.memory,
                                         std::make_shared<service::ConnectionMemory>());
    watch->process = forward.id.process;
    watch->number = item.watch;
    // This node does not hold the keys that the watch already has.
    watch->lost = !item.watch_is_new;
    if (item.watch_is_new) origin.watches[item.watch] = watch;
  }
  if (item.watch_is_broken) watch->broken = true;
  return watch;
}

void ForwardReceiver::OnForward(NodeId from, const Forward& forward, std::uint64_t arrived_at) {
  // The sender of a forward for another term finds out from the log that it has not run.
  if (term_ == 0 || forward.term != term_) return;
  Origin& origin = origins_[from];
  if (forward.id.process == origin.fence.process && forward.id.sequence <= origin.fence.sequence)
    return;
  if (!IsWellFormed(forward))
    return context_.logger.Warning("ignoring a malformed forward from node " + IdText(from));

  // The connection number only makes the queue of expensive commands fair between the nodes.
  auto pipeline = std::make_shared<service::Pipeline>(from, context_.service.memory, origin.memory);
  if (origin.link == 0) origin.link = ++last_link_;
  pipeline->origin = {from, forward.id.process, forward.id.sequence, origin.link};
  if (forward.no_loop) pipeline->origin.writer = ++last_writer_;
  pipeline->shard = &context_.shard;
  // A shard's replica may be deleted while a pool performs the pipeline's cold read.
  if (context_.shard.layout) pipeline->SetShard(context_.shard.shared_from_this());
  pipeline->route = service::Route::kWrite;
  pipeline->timing.sent = arrived_at;
  pipeline->client.dialect = forward.dialect;
  const auto watch_of = [&](const Forward::Item& item) { return WatchFor(origin, forward, item); };
  if (!FillPipeline(context_.service, *pipeline, forward, watch_of).ok()) return Reply(*pipeline);
  // A command that may block needs its wait even if the sender has omitted it.
  const service::Command& first = pipeline->commands().front();
  if (first.spec != nullptr && first.spec->WaitMs(pipeline->ArgsOf(first))) {
    const Forward::Wait sent = forward.wait.value_or(Forward::Wait());
    service::Wait& wait = pipeline->wait;
    wait.Reset(0);
    wait.end = sent.end;
    wait.has_begun = sent.has_begun;
    wait.wanted.memo = sent.memo;
    origin.waits[forward.id.sequence] = pipeline;
  }
  pipeline->Send();
  runnable_.Push(std::move(pipeline));
}

void ForwardReceiver::OnFence(NodeId from, const Fence& fence, std::uint64_t last_proposal) {
  if (term_ == 0 || fence.term != term_) return;
  ForwardId& last = origins_[from].fence;
  if (last.process != fence.last.process || last.sequence < fence.last.sequence) last = fence.last;
  Drop([&](const service::Pipeline& pipeline) {
    return pipeline.origin.node == from && pipeline.origin.process == fence.last.process &&
           pipeline.origin.sequence <= fence.last.sequence;
  });
  fences_.push_back({from, fence, last_proposal});
}

void ForwardReceiver::AnswerFences(std::uint64_t finished_proposal, std::uint64_t applied_index) {
  std::erase_if(fences_, [&](const WaitingFence& waiting) {
    if (waiting.proposal > finished_proposal) return false;
    output_.to_loop.messages.push_back(
        {waiting.node, EncodeMessage(FenceReply{waiting.fence, applied_index})});
    return true;
  });
}

void ForwardReceiver::OnEndWatches(NodeId from, const EndWatches& ended) {
  for (const std::uint64_t watch : ended.watches) origins_[from].watches.erase(watch);
}

std::vector<ForwardResult> ForwardReceiver::RecordsOf(const service::Proposal& proposal) {
  std::vector<ForwardResult> records;
  std::map<std::uint64_t, std::size_t> record_of_writer;
  for (const service::Proposal::PipelineSlice& slice : proposal.slices) {
    const service::Pipeline& pipeline = *slice.pipeline;
    if (!pipeline.is_forwarded()) continue;
    if (pipeline.origin.writer != 0) record_of_writer[pipeline.origin.writer] = records.size();
    records.push_back(RecordOf(pipeline));
  }
  if (record_of_writer.empty()) return records;
  // A key that is left out only causes an unnecessary invalidation.
  constexpr std::size_t kOwnKeyBytesMax = 256u << 10;
  std::size_t bytes = 0;
  for (const auto& [key, writer] : SoleWriters(proposal.writes)) {
    const auto found = record_of_writer.find(writer);
    if (found == record_of_writer.end()) continue;
    bytes += key.size();
    if (bytes > kOwnKeyBytesMax) break;
    records[found->second].own_keys.push_back(key);
  }
  return records;
}

void ForwardReceiver::AnnounceWatches(const service::Proposal& proposal,
                                      const WatchesBegun& begun) {
  std::map<std::uint64_t, NodeId> node_of_process;
  for (const service::Proposal::PipelineSlice& slice : proposal.slices) {
    const service::Pipeline& pipeline = *slice.pipeline;
    if (pipeline.is_forwarded()) node_of_process[pipeline.origin.process] = pipeline.origin.node;
  }
  for (const auto& [process, node] : node_of_process) {
    WatchesBegun own{begun.term, begun.turn};
    for (const WatchedKey& key : begun.keys) {
      if (key.process == process) own.keys.push_back(key);
    }
    if (!own.keys.empty())
      output_.to_loop.messages.push_back({node, EncodeMessage(std::move(own))});
  }
}

void ForwardReceiver::Reply(const service::Pipeline& pipeline) {
  if (pipeline.wait.command != service::Wait::kNoCommand)
    origins_[pipeline.origin.node].waits.erase(pipeline.origin.sequence);
  const NodeId node = pipeline.origin.node;
  // The command has delayed the writes of all nodes, so an operator may look for it here.
  service::Service& service = context_.service;
  if (pipeline.timing.slowest_nanos > service.settings.slow_request && node != context_.id) {
    const std::uint64_t now = context_.Now();
    service.slow_log.Add(pipeline, pipeline.timing.slowest, service::TimeBreakdown(pipeline, now),
                         {.address = "node:" + IdText(node)}, now - pipeline.timing.sent,
                         service::SlowLogSecond(service));
  }
  output_.to_loop.messages.push_back(
      ChargedMessage(node, ResultOf(pipeline), context_.service.memory, origins_[node].memory));
}

}  // namespace beachdb::cluster
