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
}

void ClientExchange::OnRequest(NodeId from, const ClientRequest& request,
                               const Membership& members) {
  // A node that was removed may still have a link.
  if (members.Find(from) == nullptr) return;
  const std::uint64_t killed = service::RunClientAction(context_.service, request.action);
  transport_.Send(from, Transport::Priority::kUrgent,
                  EncodeMessage(ClientReply{request.number, killed}));
}

void ClientExchange::OnReply(NodeId from, const ClientReply& reply) {
  const auto open = std::ranges::find(open_, reply.number, &OpenRound::number);
  if (open != open_.end()) open->round->NoteAnswer(from, reply.killed);
}

}  // namespace beachdb::cluster
