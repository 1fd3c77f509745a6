#include "replication/client_exchange.h"

#include <algorithm>

#include "service/session/client_actions.h"

namespace beachdb::cluster {

void ClientExchange::Advance(const std::vector<std::shared_ptr<ClientRound>>& new_rounds) {
  for (const std::shared_ptr<ClientRound>& round : new_rounds)
    open_.push_back({next_number_++, round, round->progress().awaited});
  std::erase_if(open_, [this](const OpenRound& open) {
    return context_.Now() >= open.round->deadline || open.round->progress().awaited.empty();
  });
  for (OpenRound& open : open_) {
    std::erase_if(open.unsent, [&](NodeId node) {
      if (!transport_.IsLinked(node)) return false;
      transport_.Send(node, Transport::Priority::kUrgent,
                      EncodeMessage(ClientRequest{open.number, open.round->action}));
      return true;
    });
  }
  if (unconfirmed_pauses_.empty() || context_.service.pause.has_unfinished_writes()) return;
  for (const auto& [node, number] : std::exchange(unconfirmed_pauses_, {}))
    Reply(node, {number, 0});
}

void ClientExchange::OnRequest(NodeId from, const ClientRequest& request,
                               const Membership& members) {
  // A node that was removed may still have a link.
  if (members.Find(from) == nullptr) return;
  const std::uint64_t killed = service::RunClientAction(context_.service, request.action);
  if (!request.action.pauses()) return Reply(from, {request.number, killed});
  unconfirmed_pauses_.emplace_back(from, request.number);
}

void ClientExchange::Reply(NodeId to, const ClientReply& reply) {
  transport_.Send(to, Transport::Priority::kUrgent, EncodeMessage(reply));
}

void ClientExchange::OnReply(NodeId from, const ClientReply& reply) {
  const auto open = std::ranges::find(open_, reply.number, &OpenRound::number);
  if (open != open_.end()) open->round->NoteAnswer(from, reply.killed);
}

}  // namespace beachdb::cluster
