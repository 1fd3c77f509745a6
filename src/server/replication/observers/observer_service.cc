#include "replication/observers/observer_service.h"

#include <variant>

#include "replication/observers/digest_feed.h"
#include "replication/observers/remote_read_server.h"

namespace beachdb::cluster {

ObserverService::ObserverService(const NodeContext& context, RaftLog& log)
    : context_(context),
      feed_(std::make_unique<DigestFeed>(context, log)),
      reads_(std::make_unique<RemoteReadServer>(context)) {}

ObserverService::~ObserverService() = default;

bool ObserverService::OnMessage(NodeId from, const PeerMessage& message) {
  if (const auto* observe = std::get_if<Observe>(&message)) {
    feed_->OnObserve(from, *observe);
  } else if (const auto* read = std::get_if<RemoteRead>(&message)) {
    reads_->OnRead(from, *read);
  } else if (const auto* ended = std::get_if<EndReads>(&message)) {
    reads_->OnEndReads(from, *ended);
  } else {
    return false;
  }
  return true;
}

void ObserverService::OnLinkChange(NodeId node) {
  feed_->OnLinkChange(node);
  reads_->OnLinkChange(node);
}

std::vector<OutgoingMessage> ObserverService::Advance() {
  std::vector<OutgoingMessage> messages;
  if (context_.shared.failed) return messages;
  reads_->Advance(messages);
  if (const Status fed = feed_->Advance(messages); !fed.ok()) context_.Fail(fed.error());
  return messages;
}

std::uint64_t ObserverService::IndexNeeded() const { return feed_->IndexNeeded(); }

}  // namespace beachdb::cluster
