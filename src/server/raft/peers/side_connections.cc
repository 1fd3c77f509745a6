#include "peers/side_connections.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/try.h"

namespace beachdb::cluster::peers {
namespace {

constexpr std::uint64_t kOpeningNanosMax = 5'000'000'000;
// A node that stops closes all connections at once, but their ends arrive in any order.
constexpr std::uint64_t kEndingNanosMax = 100'000'000;

class SideMessages final : public MessageHandler {
 public:
  SideMessages(Link& link, FlowHandler& flows, std::size_t reader)
      : link_(link), flows_(flows), reader_(reader) {}

  void OnMessage(NodeId /*from*/, std::string_view message) override {
    if (!flows_.TakeMessage(reader_, link_.peer(), message))
      link_.Close(Error(Code::kCorruption, "the peer has sent an unexpected message"));
  }

 private:
  Link& link_;
  FlowHandler& flows_;
  const std::size_t reader_;
};

}  // namespace

void Side::Read(FlowHandler& flows, std::size_t reader) {
  MutexLock lock(read_mu_);
  is_reading_ = true;
  SideMessages messages(*link_, flows, reader);
  link_->Deliver(messages);  // The handshake may have read some already.
  if (link_->Receive(messages)) has_heard_ = true;
  flows.EndRead(reader);
  is_reading_ = false;
}

void Side::Retire() {
  link_->Close(Error(Code::kShutDown, "the link is no longer used"));
  MutexLock lock(read_mu_);
}

SideReader::~SideReader() {
  stopping_ = true;
  if (poller_ != nullptr) poller_->Wake();
  thread_.reset();
}

Status SideReader::Start(net::Network& network) {
  ASSIGN_OR_RETURN(poller_, network.NewPoller());
  ASSIGN_OR_RETURN(thread_, network.Start("beachd-frames", [this] { Run(); }));
  return OkStatus();
}

void SideReader::Add(std::shared_ptr<Side> side) {
  side->link().SetPoller(poller_);
  MutexLock lock(mu_);
  added_.push_back(std::move(side));
  poller_->Wake();
}

std::vector<std::shared_ptr<Side>> SideReader::TakeAdded() {
  MutexLock lock(mu_);
  return std::exchange(added_, {});
}

void SideReader::Run() {
  constexpr std::uint64_t kHourNanos = 3'600'000'000'000;
  std::map<std::uint64_t, std::shared_ptr<Side>> sides;  // by tag
  while (!stopping_) {
    for (const std::shared_ptr<Side>& side : TakeAdded()) {
      sides[side->link().options().tag] = side;
      side->Read(flows_, number_);
    }
    const std::size_t closed = std::erase_if(sides, [this](const auto& entry) {
      Link& link = entry.second->link();
      const bool was_closed = !link.is_open();  // The poller then forgets it in the next line.
      if (link.needs_poller()) link.FlushAndWatch(*poller_);
      return was_closed;
    });
    if (closed > 0) keeper_.Wake();
    for (const net::Poller::Ready& ready : poller_->Wait(kHourNanos)) {
      const auto side = sides.find(ready.tag);
      if (ready.readable && side != sides.end()) side->second->Read(flows_, number_);
    }
  }
}

SideConnections::SideConnections(net::Network& network, net::Poller& keeper,
                                 const PeerIdentity& self, FlowOptions flows)
    : network_(network), keeper_(keeper), self_(self), flows_(flows) {
  CHECK(flows.sides < FlowHandler::kReadersMax && (flows.sides == 0 || flows.handler != nullptr));
}

FlowHandler::Senders SideConnections::Add(const std::shared_ptr<Link>& link,
                                          const Handshake& handshake,
                                          const Connector::Request& request, Instant now) {
  FlowHandler::Senders senders{link};
  const std::size_t count = std::min(offered(), handshake.peer_spread().sides);
  if (count == 0) return senders;
  Bundle bundle{link, handshake.dialler_spread().link, handshake.is_dialler()};
  if (bundle.is_dialler) bundle.to_dial = {.address = request.address, .ip = request.ip};
  while (bundle.sides.size() < count) {
    const Link::Options options{
        .tag = ++last_tag_, .uses_tls = link->options().uses_tls, .is_side = true};
    const auto side = std::make_shared<Link>(nullptr, self_, link->peer(), options, now);
    bundle.sides.push_back(std::make_shared<Side>(side));
    senders.push_back(side);
  }
  bundles_.emplace(link->peer().node, std::move(bundle));
  return senders;
}

void SideConnections::Remove(NodeId node) {
  const auto removed = bundles_.extract(node);
  if (removed.empty()) return;
  for (const auto& side : removed.mapped().sides) side->Retire();
}

void SideConnections::Dial(Connector& connector, Instant now) {
  for (auto& [node, bundle] : bundles_) {
    Link& link = *bundle.link;
    if (!bundle.asked_at && (is_enabled_ || link.peer_spreads())) {
      bundle.asked_at = now.polled;
      link.AskToSpread();
    }
    if (!bundle.to_dial || !link.peer_spreads()) continue;
    Connector::Request request = *std::exchange(bundle.to_dial, std::nullopt);
    for (std::size_t side = 1; side <= bundle.sides.size(); ++side) {
      request.side = {bundle.number, static_cast<std::uint8_t>(side)};
      link.Close(connector.Start(request));
    }
  }
}

void SideConnections::OnDialFailed(std::uint64_t number, const std::string& reason) {
  for (const auto& [node, bundle] : bundles_) {
    if (bundle.is_dialler && bundle.number == number)
      bundle.link->Close(Error(Code::kIoError, "cannot open a side connection: " + reason));
  }
}

Status SideConnections::StartReaders() {
  while (readers_.size() < offered()) {
    auto reader = std::make_unique<SideReader>(*flows_.handler, readers_.size() + 1, keeper_);
    RETURN_IF_ERROR(reader->Start(network_));
    readers_.push_back(std::move(reader));
  }
  return OkStatus();
}

Status SideConnections::Install(const Handshake& handshake, std::unique_ptr<FrameStream> frames) {
  const PeerIdentity& peer = handshake.peer();
  const Spread named = handshake.dialler_spread();
  const auto found = bundles_.find(peer.node);
  if (found == bundles_.end()) return OkStatus();
  const Bundle& bundle = found->second;
  if (bundle.link->peer().process != peer.process || bundle.number != named.link ||
      bundle.is_dialler != handshake.is_dialler())
    return OkStatus();
  const std::size_t index = std::size_t{named.sides} - 1;
  if (index >= bundle.sides.size() || bundle.sides[index]->link().has_stream())
    return Error(Code::kCorruption, "the link does not expect this side connection");
  RETURN_IF_ERROR(StartReaders());
  bundle.sides[index]->link().SetStream(std::move(frames));
  // The node's ID spreads the links over the readers even if few of their connections are busy.
  readers_[(peer.node + index) % readers_.size()]->Add(bundle.sides[index]);
  return OkStatus();
}

void SideConnections::CheckTimers(Instant now) {
  for (const auto& [node, bundle] : bundles_) {
    for (const auto& side : bundle.sides) {
      Link& link = side->link();
      if (link.has_stream()) {
        if (side->TakeHeard()) link.NoteHeard(now);
        link.CheckTimers(now);
      } else if (bundle.asked_at && now.polled - *bundle.asked_at >= kOpeningNanosMax) {
        link.Close(Error(Code::kIoError, "it was not opened within 5 seconds"));
      }
    }
  }
}

SideConnections::State SideConnections::Settle(NodeId node, Instant now) {
  const auto found = bundles_.find(node);
  if (found == bundles_.end()) return State::kSettled;
  Bundle& bundle = found->second;
  bool may_receive = bundle.link->is_open();
  Status failure = may_receive ? OkStatus() : bundle.link->status();
  for (const auto& side : bundle.sides) {
    const Link& link = side->link();
    if (link.is_open()) {
      may_receive = may_receive || link.has_stream();
    } else if (failure.ok()) {
      failure = link.status().WithContext("a side connection has failed: ");
    }
  }
  if (failure.ok()) return State::kSettled;
  if (!bundle.failed_at) bundle.failed_at = now.polled;
  const bool is_refused = failure.error().code() == Code::kInvalidArgument;  // as after a ban
  if (may_receive && !is_refused && now.polled - *bundle.failed_at < kEndingNanosMax)
    return State::kEnding;
  bundle.link->Close(failure);
  return State::kSettled;
}

}  // namespace beachdb::cluster::peers
