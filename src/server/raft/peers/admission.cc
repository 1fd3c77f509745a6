#include "peers/admission.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"

namespace beachdb::cluster::peers {
namespace {

using Step = Handshake::Step;

constexpr std::uint64_t kHandshakeNanosMax = 3'000'000'000;
// A link that has carried data this recently belongs to a live process.
constexpr std::uint64_t kLiveLinkNanos = 1'000'000'000;
// An acceptance that has been unanswered this long may be cut off, so a newer one replaces it.
constexpr std::uint64_t kStaleOfferNanos = 1'000'000'000;
constexpr int kAcceptsPerCall = 16;

bool IsSameProcess(const PeerIdentity& a, const PeerIdentity& b) {
  return a.node == b.node && a.process == b.process;
}

}  // namespace

Error BanError(NodeId node) {
  return {Code::kInvalidArgument,
          fmt::format("node {} was removed as lost, and is banned from the cluster: start it with "
                      "an empty directory",
                      IdText(node))};
}

Error ClearTextError(const PeerIdentity& peer) {
  return {Code::kInvalidArgument,
          fmt::format("the cluster encrypts its traffic, but the node at {} runs an older release, "
                      "which offers only clear text: upgrade it to the members' release",
                      peer.address)};
}

Status Admission::Listen(std::unique_ptr<net::Listener> listener) {
  RETURN_IF_ERROR(poller_.Watch(listener->descriptor(), ++last_tag_, {.read = true}));
  ports_[last_tag_].listener = std::move(listener);
  return OkStatus();
}

void Admission::OnConnected(Connector::Outcome outcome, Instant now) {
  const Connector::Request& request = outcome.request;
  if (!outcome.stream.ok()) return OnDialFailed(request, outcome.stream.error().message());
  if (*outcome.stream == nullptr) return targets_.OnLookedUp(request.id, outcome.ips);
  const std::uint64_t tag = ++last_tag_;
  const bool is_side = request.side.sides != 0;
  PeerIdentity dialler = self_;
  dialler.is_searching = request.is_search;
  auto handshake = Handshake::Dial(std::move(*outcome.stream), request.address.host,
                                   is_side ? Purpose::kSide : Purpose::kLink, dialler, security_,
                                   is_side ? request.side : Spread{tag, sides_.offered()});
  if (!handshake.ok()) return OnDialFailed(request, handshake.error().message());
  (*handshake)->Begin();
  pending_[tag] = {std::move(*handshake), request.address.host, now.polled, request};
  Settle(tag);
}

void Admission::OnDialFailed(const Connector::Request& request, const std::string& reason) {
  if (request.side.sides != 0) return sides_.OnDialFailed(request.side.link, reason);
  targets_.OnFailed(request.id, reason);
}

void Admission::AcceptFrom(std::uint64_t tag, Port& port, Instant now) {
  for (int i = 0; i < kAcceptsPerCall; ++i) {
    Result<std::unique_ptr<net::Stream>> stream = port.listener->Accept();
    if (!stream.ok()) {
      // The listener stays readable, so it is ignored until the next CheckTimers.
      problems_.Report("cannot accept a peer connection: " + stream.error().message());
      port.is_paused = poller_.Watch(port.listener->descriptor(), tag, {}).ok();
      return;
    }
    if (*stream == nullptr) return;
    const std::string remote = (*stream)->peer();
    auto handshake =
        Handshake::Answer(std::move(*stream), self_, security_, {.sides = sides_.offered()});
    if (!handshake.ok()) {
      problems_.Report("cannot accept a peer connection: " + handshake.error().message());
      continue;
    }
    EvictOne();
    pending_[++last_tag_] = {std::move(*handshake), remote.substr(0, remote.rfind(':')),
                             now.polled};
    Settle(last_tag_);
  }
}

// Makes space for a handshake if the limit is reached. The victim comes from the host with the most
// handshakes and has made the least progress, so idle or flooding strangers displace each other.
void Admission::EvictOne() {
  if (pending_.size() < kIncomingMax) return;
  std::map<std::string, int> per_host;
  std::size_t incoming = 0;
  for (const auto& [tag, pending] : pending_) {
    if (pending.is_open_attempt()) continue;
    ++per_host[pending.host];
    ++incoming;
  }
  if (incoming < kIncomingMax) return;
  std::tuple<int, int, std::uint64_t> victim{0, 0, 0};
  for (const auto& [tag, pending] : pending_) {
    if (pending.is_open_attempt()) continue;
    const Step step = pending.handshake->step();
    const int progress = step == Step::kClosing ? -1 : static_cast<int>(step);
    victim = std::min(victim, std::tuple(-per_host[pending.host], progress, tag));
  }
  const auto evicted = pending_.find(std::get<2>(victim));
  problems_.Report(
      fmt::format("closed a peer connection from {}: the limit is {} unfinished handshakes",
                  evicted->second.host, kIncomingMax));
  pending_.erase(evicted);
}

Admitted Admission::OnReady(std::uint64_t tag, Instant now) {
  if (const auto port = ports_.find(tag); port != ports_.end()) AcceptFrom(tag, port->second, now);
  const auto found = pending_.find(tag);
  if (found == pending_.end()) return {};
  Pending& pending = found->second;
  Handshake& handshake = *pending.handshake;
  handshake.Advance();
  const bool is_proven = handshake.step() == Step::kOffer || handshake.step() == Step::kVerdict;
  const ClusterId cluster = is_proven ? handshake.peer().group.cluster : 0;
  if (!handshake.is_dialler() && cluster != 0 && cluster != self_.group.cluster &&
      (!foreign_caller_ || !handshake.peer().is_searching))
    foreign_caller_ = handshake.peer();
  if (handshake.step() == Step::kVerdict) Decide(pending, now);
  if (handshake.step() == Step::kDone) {
    // This node may have joined a cluster or gained a link while it waited for the arbiter.
    const Status status = CheckPeer(handshake, now);
    if (status.ok()) {
      targets_.OnReached(pending.request.id, handshake.peer());
      Admitted admitted{std::move(pending.handshake), std::move(pending.request)};
      pending_.erase(found);
      return admitted;
    }
    handshake.Refuse(status.error().message());
  }
  Settle(tag);
  return {};
}

Status Admission::CheckPeer(const Handshake& handshake, Instant now) const {
  const PeerIdentity& peer = handshake.peer();
  if (!refusal_.empty()) return Error(Code::kBusy, refusal_);
  RETURN_IF_ERROR(CheckCompatible(self_, peer, handshake.purpose()));
  if (std::ranges::count(banned_, peer.node) > 0) return BanError(peer.node);
  if (requires_tls_ && !handshake.uses_tls()) return ClearTextError(peer);
  const Link* const link = FindOpen(links_, peer.node);
  if (link == nullptr || link->peer().process == peer.process ||
      link->peer().address == peer.address || link->SilenceAt(now) >= kLiveLinkNanos) {
    return OkStatus();
  }
  // The linked process is alive, so the two processes share an ID. CheckCompatible words the error.
  PeerIdentity original = link->peer();
  original.group = peer.group;
  return CheckCompatible(original, peer, handshake.purpose());
}

void Admission::Decide(Pending& pending, Instant now) {
  Handshake& handshake = *pending.handshake;
  const PeerIdentity& peer = handshake.peer();
  const bool is_link = handshake.purpose() == Purpose::kLink;
  if (is_link && IsSameProcess(peer, self_)) return handshake.Decline();
  if (const Status status = CheckPeer(handshake, now); !status.ok()) {
    return handshake.Refuse(status.error().message());
  }
  const Link* const link = FindOpen(links_, peer.node);
  const bool has_link = is_link && link != nullptr && IsSameProcess(link->peer(), peer);
  if (handshake.is_arbiter() && has_link && handshake.peer_has_link()) return handshake.Decline();
  for (auto& [tag, other] : pending_) {
    if (!is_link || other.handshake->step() != Step::kAnswer ||
        other.handshake->purpose() != Purpose::kLink ||
        !IsSameProcess(other.handshake->peer(), peer)) {
      continue;
    }
    if (now.polled - other.started_at < kStaleOfferNanos ||
        other.started_at >= pending.started_at) {
      return handshake.Decline();
    }
    other.handshake->Abort("a newer connection has replaced this one");
    Settle(tag);
    break;
  }
  handshake.Accept(has_link);
}

void Admission::Settle(std::uint64_t tag) {
  Pending& pending = pending_.at(tag);
  Handshake& handshake = *pending.handshake;
  if (handshake.step() != Step::kClosed) {
    const Status watched = handshake.Watch(poller_, tag);
    if (!watched.ok()) handshake.Abort(watched.error().message());
  }
  if (handshake.failure() != Handshake::Failure::kNone && !pending.is_reported) {
    ReportFailure(pending);
  }
  if (handshake.step() == Step::kClosed) pending_.erase(tag);
}

void Admission::ReportFailure(Pending& pending) {
  const Handshake& handshake = *pending.handshake;
  pending.is_reported = true;
  if (handshake.failure() == Handshake::Failure::kRedundant) {
    targets_.OnReached(pending.request.id, handshake.peer());
  } else if (handshake.is_dialler()) {
    OnDialFailed(pending.request, handshake.reason());
  } else if (handshake.failure() == Handshake::Failure::kRefused) {
    // An incoming connection that merely ends is not logged, because health checks do that.
    problems_.Report(fmt::format("cannot accept a peer connection from {}: {}", pending.host,
                                 handshake.reason()));
  }
}

void Admission::CheckTimers(Instant now) {
  for (auto& [tag, port] : ports_) {
    if (!port.is_paused) continue;
    const Status watched = poller_.Watch(port.listener->descriptor(), tag, {.read = true});
    port.is_paused = !watched.ok();
    if (!watched.ok()) problems_.Report("cannot accept peers: " + watched.error().message());
  }
  while (!pending_.empty() &&
         now.polled - pending_.begin()->second.started_at >= kHandshakeNanosMax) {
    pending_.begin()->second.handshake->Abort(
        "the handshake did not finish within 3 seconds: check that the node is running and that "
        "the address is its peer port");
    Settle(pending_.begin()->first);
  }
}

}  // namespace beachdb::cluster::peers
