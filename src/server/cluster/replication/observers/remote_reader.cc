#include "replication/observers/remote_reader.h"

#include <algorithm>
#include <utility>

#include "replication/forwarding/forwarded_pipeline.h"

namespace beachdb::cluster {

void RemoteReader::Send(service::PipelineRef pipeline, NodeId to) {
  if (!pipeline->Take()) return;
  pipeline->timing.taken = pipeline->timing.run = context_.Now();
  if (pipeline->client.login.Refresh(context_.service.users))
    pipeline->client.rights_changed = true;
  const PeerMessage read = RemoteRead{ForwardOf(pipeline, {context_.process, ++last_sequence_}, 0),
                                      pipeline->route, !MayBeStale(*pipeline)};
  output_.to_loop.messages.push_back({to, EncodeMessage(read)});
  sent_.emplace(last_sequence_, Sent{std::move(pipeline), to});
}

void RemoteReader::OnResult(NodeId from, const RemoteReadResult& answer) {
  const ForwardResult& result = answer.result;
  const auto found = sent_.find(result.id.sequence);
  if (result.id.process != context_.process || found == sent_.end()) return;
  service::Pipeline& pipeline = *found->second.pipeline;
  const std::size_t commands =
      std::min(result.commands, pipeline.commands().size() - pipeline.next);
  if (commands == 0 && answer.if_none == RemoteReadResult::IfNone::kReturned) {
    found->second.is_returned = true;
    pipeline.routing.served_by = 0;
    return;
  }

  const std::string_view replies = result.replies.value_or("");
  if (commands == 0 ||
      (replies.size() > service::Budget::kSmall && !pipeline.charge().Grow(replies.size()).ok())) {
    pipeline.Refuse(pipeline.next++, service::Budget::RefusalError(/*can_fit=*/true),
                    pipeline.replies);
  } else {
    pipeline.replies += replies;
    pipeline.outcome.first_expiry_ms = result.first_expiry_ms;
    TakeDetails(result, pipeline);
    pipeline.next += commands;
  }
  pipeline.routing.served_by = from;
  pipeline.evaluation.work_class = service::WorkClass::kShort;
  if (!result.details) pipeline.timing.run = context_.Now();
  pipeline.Account();
  output_.answered->push_back(std::move(found->second.pipeline));
  sent_.erase(found);
}

void RemoteReader::TakeBack(const std::function<bool(const Sent&)>& selects) {
  std::map<NodeId, EndReads> ended;
  std::erase_if(sent_, [&](const auto& entry) {
    const Sent& sent = entry.second;
    if (!selects(sent)) return false;
    if (!sent.is_returned) ended[sent.to].sequences.push_back(entry.first);
    if (sent.pipeline->Requeue()) waiting_.Push(sent.pipeline);
    return true;
  });
  for (auto& [node, reads] : ended)
    output_.to_loop.messages.push_back({node, EncodeMessage(std::move(reads))});
}

void RemoteReader::RepeatIf(const std::function<bool(const service::Pipeline&, NodeId)>& selects) {
  TakeBack([&](const Sent& sent) { return selects(*sent.pipeline, sent.to); });
}

void RemoteReader::Sweep() {
  TakeBack([](const Sent& sent) { return sent.is_returned || sent.pipeline->abandoned(); });
}

}  // namespace beachdb::cluster
