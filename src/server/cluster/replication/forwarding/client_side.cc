#include "replication/forwarding/client_side.h"

#include <memory>
#include <utility>
#include <variant>

#include "protocol/batch_steps.h"
#include "service/notify/tracking.h"
#include "service/write/proposal.h"

namespace beachdb::cluster {
namespace {

// The memo of a wait whose turn has not committed may stem from a leader that was already replaced.
void DropUnconfirmedMemo(service::Wait& wait) {
  if (!wait.is_confirmed) wait.wanted.memo.clear();
}

}  // namespace

bool ClientSide::NeedsKeys() const {
  return !watches_.empty() || context_.service.tracking->IsInUse();
}

bool ClientSide::Admit(const service::PipelineRef& pipeline) {
  DropUnconfirmedMemo(pipeline->wait);
  return watches_.Admit(pipeline);
}

void ClientSide::OnMessage(const PeerMessage& message) {
  if (const auto* result = std::get_if<ForwardResult>(&message)) {
    forwarder_.OnResult(*result, Forwarder::Source::kLeader);
  } else if (const auto* reply = std::get_if<FenceReply>(&message)) {
    forwarder_.OnFenceReply(*reply);
  } else if (const auto* begun = std::get_if<WaitBegun>(&message)) {
    forwarder_.OnWaitBegun(*begun);
  } else if (const auto* watched = std::get_if<WatchesBegun>(&message)) {
    watches_.OnWatched({watched->term, watched->turn}, watched->keys);
  }
}

void ClientSide::InvalidateCaches(const Entry& entry) {
  using Step = protocol::BatchStep::What;
  using What = service::Change::What;
  service::Tracking& tracking = *context_.service.tracking;
  if (entry.batch.empty() || !tracking.IsInUse()) return;
  const Forwarder::Writers writers = forwarder_.WritersOf(entry);
  protocol::VisitWrites(entry.batch, [&](const protocol::BatchStep& step) {
    const What what = step.what == Step::kPut      ? What::kPut
                      : step.what == Step::kDelete ? What::kDelete
                                                   : What::kDeleteRange;
    service::Change change{what, step.key, step.value, step.expires_at_ms};
    if (const auto found = writers.find(step.key); found != writers.end())
      change.writer = found->second;
    tracking.NoteWrite(change);
  });
  tracking.EndBatch();
}

void ClientSide::Announce(const Entry& entry) {
  service::Service& service = context_.service;
  InvalidateCaches(entry);
  for (const ForwardResult& result : entry.forwards)
    forwarder_.OnResult(result, Forwarder::Source::kAppliedEntry);
  std::shared_ptr<service::Broadcast> broadcast;
  for (const auto& [channel, text, is_sharded] : entry.messages)
    service::AddDeliveries(service, channel, text, is_sharded, broadcast);
  if (broadcast != nullptr) service.host.Deliver(broadcast);
}

void ClientSide::OnGap(LogPosition position) {
  context_.service.tracking->InvalidateAll();
  context_.service.message_gaps.Add();
  watches_.OnSnapshot();
  forwarder_.OnSnapshot(position);
}

std::vector<OpenWatch> ClientSide::OnSeal() {
  if (!forwarder_.empty()) context_.service.NoteHazard("forward-meets-seal");
  forwarder_.OnSeal();
  watches_.Advance();  // No connection must get the reply to a renewal.
  return watches_.OnSeal();
}

void ClientSide::ReturnWaiting() const {
  while (!output_.waiting->empty()) {
    service::PipelineRef pipeline = output_.waiting->Pop();
    if (pipeline->is_forwarded() || !pipeline->Take()) continue;
    DropUnconfirmedMemo(pipeline->wait);
    pipeline->wait.order = 0;
    pipeline->evaluation.cold_read.reset();
    pipeline->evaluation.cold_tries = 0;
    pipeline->evaluation.work_class = service::WorkClass::kShort;
    output_.answered->push_back(std::move(pipeline));
  }
}

void ClientSide::Sweep(NodeId leader) {
  output_.waiting->RemoveAbandoned();
  forwarder_.Sweep();
  watches_.Sweep(leader);
}

}  // namespace beachdb::cluster
