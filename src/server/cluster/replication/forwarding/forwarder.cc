#include "replication/forwarding/forwarder.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "replication/forwarding/forwarded_pipeline.h"
#include "service/errors.h"
#include "service/jobs/receipt_requests.h"
#include "service/keyspace.h"
#include "service/notify/tracking.h"
#include "service/write/watches.h"

namespace beachdb::cluster {
namespace {

bool IsLostExec(const service::Command& command) {
  return command.watch != nullptr && command.watch->lost &&
         command.spec->is(service::Special::kExec);
}

}  // namespace

void AnswerUnknown(service::Service& service, service::Pipeline& pipeline, std::size_t end,
                   const std::string& why) {
  for (; pipeline.next < end; pipeline.next = pipeline.After(pipeline.next)) {
    const service::Command& command = pipeline.commands()[pipeline.next];
    const bool writes =
        command.spec != nullptr &&
        (pipeline.MayWrite(pipeline.next) || DropsReceipt(*command.spec, pipeline.ArgsOf(command)));
    if (writes) service.metrics.writes_unknown.Add();
    pipeline.Refuse(pipeline.next, writes ? service::UnknownOutcome(why) : service::TryAgain(why),
                    pipeline.replies);
  }
}

Forward ForwardOf(const service::PipelineRef& pipeline, ForwardId id, std::uint64_t term) {
  const service::Login& login = pipeline->client.login;
  Forward forward{id, term, pipeline->client.dialect,
                  login.by_password ? login.user->name : login.certified_name, login.by_password};
  const service::Wait& wait = pipeline->wait;
  // A leader takes no data for a wait that has begun and ended. Only the first command has a wait,
  // so a lost client's later blocking commands stay behind.
  const bool is_lost = wait.is_peer_lost;
  std::size_t end = pipeline->After(pipeline->next);
  while (end < pipeline->commands().size() && !(is_lost && pipeline->WaitMsAt(end)))
    end = pipeline->After(end);
  for (std::size_t i = pipeline->next; i < end; ++i) {
    const service::Command& command = pipeline->commands()[i];
    if (IsLostExec(command)) break;
    const service::Arguments args = pipeline->ArgsOf(command);
    Forward::Item& item = forward.commands.emplace_back(
        Forward::Item{command.spec == nullptr, command.id, command.database, command.members});
    item.args.assign(args.begin(), args.end());
    if (command.watch == nullptr) continue;
    item.watch = command.watch->number;
    item.watch_is_new = !std::exchange(command.watch->is_known_to_leader, true);
    item.watch_is_broken = command.watch->broken;
  }
  if (wait.command == pipeline->next)
    forward.wait = {is_lost ? service::WaitEnd::kTimeout : wait.end.load(),
                    is_lost || wait.has_begun, wait.wanted.memo};
  forward.no_loop = pipeline->client.no_loop;
  forward.no_touch = pipeline->client.no_touch;
  if (pipeline->shard->service.cluster->status()->version >= kDetailsVersion)
    forward.wants_details = pipeline->client.tracker != nullptr;
  return forward;
}

void Forwarder::Send(service::PipelineRef pipeline, Leadership to) {
  if (!pipeline->Take()) return;
  pipeline->timing.taken = pipeline->timing.run = context_.Now();
  if (pipeline->client.login.Refresh(context_.service.users))
    pipeline->client.rights_changed = true;
  // The leader has no way to hear that a watch is lost, so this node refuses its EXEC.
  if (IsLostExec(pipeline->commands()[pipeline->next])) {
    pipeline->Refuse(pipeline->next, service::LostWatchError(), pipeline->replies);
    pipeline->next = pipeline->After(pipeline->next);
    Sent refused{std::move(pipeline), to};
    return Answer(refused);
  }

  const PeerMessage message = ForwardOf(pipeline, {context_.process, ++last_sequence_}, to.term);
  pipeline->forward_sequence = last_sequence_;
  output_.to_loop.messages.push_back({to.leader, EncodeMessage(message)});
  sent_.emplace(last_sequence_, Sent{std::move(pipeline), to});
  ++context_.shared.sequencer.forwards;
}

void Forwarder::OnWaitBegun(const WaitBegun& begun) {
  const auto found = sent_.find(begun.id.sequence);
  if (begun.id.process != context_.process || found == sent_.end()) return;
  Sent& sent = found->second;
  sent.pipeline->wait.wanted.memo = begun.memo;
  sent.pipeline->wait.has_begun = sent.pipeline->wait.is_confirmed = true;
  service::RelaxedAtomic& count = context_.service.blocked_clients;
  count.Add();
  sent.blocked.reset(&count);
}

void Forwarder::OnInterrupted(const service::Pipeline& pipeline) {
  const auto found = sent_.find(pipeline.forward_sequence);
  if (found == sent_.end()) return;
  EndWaitOnLeader(found->first, found->second,
                  pipeline.abandoned() ? service::WaitEnd::kTimeout : pipeline.wait.end.load());
}

void Forwarder::EndWaitOnLeader(std::uint64_t sequence, const Sent& sent, service::WaitEnd why) {
  if (sent.pipeline->wait.command != sent.pipeline->next) return;
  // Unlike a timeout, this reason also ends a command that is still in the leader's queue.
  if (sent.pipeline->wait.is_peer_lost) why = service::WaitEnd::kStopping;
  output_.to_loop.messages.push_back(
      {sent.to.leader, EncodeMessage(EndWait{{context_.process, sequence}, why})});
}

void Forwarder::Answer(Sent& sent) const {
  // The time of a wait does not count as the command's latency.
  service::Pipeline::Timing& timing = sent.pipeline->timing;
  if (sent.blocked != nullptr) {
    timing.sent = timing.taken = timing.run = context_.Now();
    timing.slowest_nanos = 0;
  }
  sent.blocked.reset();
  sent.pipeline->evaluation.work_class = service::WorkClass::kShort;
  sent.pipeline->Account();
  output_.answered->push_back(std::move(sent.pipeline));
}

void Forwarder::Resend(Sent& sent) const {
  if (sent.pipeline->Requeue()) output_.waiting->Push(std::move(sent.pipeline));
}

void Forwarder::AnswerLost(Sent& sent, std::size_t commands, const char* why) {
  AnswerUnknown(context_.service, *sent.pipeline, sent.pipeline->next + commands, why);
  Answer(sent);
}

// The commands may have written nothing, and then no entry records them. A barrier covers that too.
void Forwarder::HoldReply(std::uint64_t sequence, Sent sent) {
  context_.shared.sequencer.awaits_barrier = true;
  sent.barrier = context_.shard.log.RequestBarrier();
  sent.give_up_at = context_.Now() + kSecond;
  held_.emplace(sequence, std::move(sent));
}

void Forwarder::ReleaseReplies() {
  for (auto entry = held_.begin(); entry != held_.end();) {
    Sent& sent = entry->second;
    const bool is_due =
        context_.shared.barriers.HasPassed(sent.barrier) || context_.Now() >= sent.give_up_at;
    if (is_due) Answer(sent);
    entry = is_due ? held_.erase(entry) : std::next(entry);
  }
}

Forwarder::Writers Forwarder::WritersOf(const Entry& entry) const {
  Writers writers;
  for (const ForwardResult& result : entry.forwards) {
    if (result.id.process != context_.process) continue;
    const auto& forwards = held_.contains(result.id.sequence) ? held_ : sent_;
    const auto found = forwards.find(result.id.sequence);
    if (found == forwards.end()) continue;
    for (const std::string_view key : result.own_keys)
      writers[key] = found->second.pipeline->connection;
  }
  return writers;
}

void Forwarder::OnResult(const ForwardResult& result, Source source) {
  if (result.id.process != context_.process) return;
  if (const auto held = held_.extract(result.id.sequence)) return Answer(held.mapped());
  const auto found = sent_.find(result.id.sequence);
  if (found == sent_.end()) return;
  Sent& sent = found->second;
  service::Pipeline& pipeline = *sent.pipeline;
  const std::size_t commands =
      std::min(result.commands, pipeline.commands().size() - pipeline.next);
  if (commands == 0) {
    pipeline.Refuse(pipeline.next, service::Budget::RefusalError(/*can_fit=*/true),
                    pipeline.replies);
    pipeline.next = pipeline.After(pipeline.next);
  } else if (result.replies && result.replies->size() > service::Budget::kSmall &&
             !pipeline.charge().Grow(result.replies->size()).ok()) {
    AnswerUnknown(context_.service, pipeline, pipeline.next + commands,
                  "its reply does not fit into this node's client-memory");
  } else if (result.replies) {
    pipeline.replies = *result.replies;
    // The decoder cannot check the database of a key, which the confirmation uses as an index.
    std::ranges::copy_if(result.tickets, std::back_inserter(pipeline.outcome.tickets),
                         service::IsClientKey, &ReceiptTicket::queue);
    pipeline.outcome.first_expiry_ms = result.first_expiry_ms;
    if (result.selected && result.selected->database < service::kDatabases)
      pipeline.outcome.selected = {pipeline.next + result.selected->command,
                                   result.selected->database};
    TakeDetails(result, pipeline);
    pipeline.next += commands;
  } else {
    sent.recorded_commands = commands;
    return;
  }
  const bool is_applied = source == Source::kAppliedEntry || sent.recorded_commands > 0;
  if (is_applied || !context_.service.tracking->IsInUse()) {
    Answer(sent);
  } else {
    HoldReply(found->first, std::move(sent));
  }
  sent_.erase(found);
}

void Forwarder::OnLinkUp(NodeId node) {
  linked_.insert(node);
  SendFences(node);
}

void Forwarder::SendFences(NodeId node) {
  std::set<std::uint64_t> terms;
  for (const auto& [sequence, sent] : sent_) {
    if (sent.to.leader == node) terms.insert(sent.to.term);
  }
  for (const std::uint64_t term : terms) {
    output_.to_loop.messages.push_back(
        {node, EncodeMessage(Fence{term, {context_.process, last_sequence_}})});
  }
}

// The reply to a recorded forward may still arrive, for example from a leader that has just handed
// over.
void Forwarder::Decide(const IsDecided& is_decided) {
  for (auto entry = sent_.begin(); entry != sent_.end();) {
    Sent& sent = entry->second;
    if (!is_decided(entry->first, sent.to.term)) {
      ++entry;
    } else if (sent.recorded_commands > 0) {
      sent.give_up_at = std::min(sent.give_up_at, context_.Now() + kSecond);
      ++entry;
    } else {
      Resend(sent);
      entry = sent_.erase(entry);
    }
  }
}

void Forwarder::OnSeal() {
  for (auto& [sequence, sent] : std::exchange(held_, {})) Answer(sent);
  Decide([](std::uint64_t /*sequence*/, std::uint64_t /*term*/) { return true; });
}

void Forwarder::OnApplied(LogPosition applied) {
  ReleaseReplies();
  if (std::exchange(applied_term_, applied.term) != applied.term)
    Decide([&](std::uint64_t /*sequence*/, std::uint64_t term) { return term < applied.term; });
  std::erase_if(fences_, [&](const FenceReply& reply) {
    if (reply.index > applied.index) return false;
    const Fence& fence = reply.fence;
    Decide([&](std::uint64_t sequence, std::uint64_t term) {
      return term == fence.term && fence.last.process == context_.process &&
             sequence <= fence.last.sequence;
    });
    return true;
  });
}

void Forwarder::OnSnapshot(LogPosition position) {
  for (auto entry = sent_.begin(); entry != sent_.end();) {
    Sent& sent = entry->second;
    if (sent.to.term > position.term) {
      ++entry;
      continue;
    }
    // The leader may still hold the command as a waiter, and would give it the next element.
    EndWaitOnLeader(entry->first, sent, service::WaitEnd::kTimeout);
    AnswerLost(sent, sent.pipeline->commands().size() - sent.pipeline->next,
               "this node has fallen behind the leader, and has installed a snapshot");
    entry = sent_.erase(entry);
  }
}

void Forwarder::Sweep() {
  const std::uint64_t now = context_.Now();
  for (auto entry = sent_.begin(); entry != sent_.end();) {
    Sent& sent = entry->second;
    const bool is_lost = now >= sent.give_up_at;
    if (is_lost) AnswerLost(sent, sent.recorded_commands, "the leader's reply was lost");
    if (!is_lost && sent.pipeline->abandoned()) OnInterrupted(*sent.pipeline);
    entry = is_lost || sent.pipeline->abandoned() ? sent_.erase(entry) : std::next(entry);
  }
}

}  // namespace beachdb::cluster
