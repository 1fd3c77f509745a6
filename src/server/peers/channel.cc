#include "peers/channel.h"

#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "net/address.h"
#include "peers/handshake.h"
#include "peers/stream_channel.h"
#include "peers/wire.h"

namespace beachdb::cluster {
namespace {

Result<std::unique_ptr<Channel>> DialChannel(net::Network& network, const std::string& address,
                                             const PeerIdentity& self, const PeerSecurity& security,
                                             std::uint64_t timeout_nanos) {
  using Step = peers::Handshake::Step;
  constexpr peers::Purpose kPurpose = peers::Purpose::kChannel;
  const std::uint64_t started_at = network.clock().MonotonicNanos();
  RETURN_IF_ERROR(peers::ValidateIdentity(self));
  ASSIGN_OR_RETURN(const net::Address parsed, net::Address::Parse(address, 0));
  ASSIGN_OR_RETURN(const auto poller, network.NewPoller());
  ASSIGN_OR_RETURN(auto plain, network.Connect(parsed, timeout_nanos));
  ASSIGN_OR_RETURN(const auto handshake,
                   peers::Handshake::Dial(std::move(plain), parsed.host, kPurpose, self, security));
  handshake->Begin();
  while (handshake->step() != Step::kDone) {
    const std::uint64_t elapsed = network.clock().MonotonicNanos() - started_at;
    if (elapsed >= timeout_nanos) {
      handshake->Abort(
          fmt::format("the handshake did not finish within {} ms", timeout_nanos / 1'000'000));
    }
    if (handshake->step() == Step::kClosed) return Error(Code::kIoError, handshake->reason());
    if (handshake->step() != Step::kVerdict) {
      RETURN_IF_ERROR(handshake->Watch(*poller, 0));
      poller->Wait(timeout_nanos - elapsed);
      handshake->Advance();
    } else if (const Status status = peers::CheckCompatible(self, handshake->peer(), kPurpose);
               status.ok()) {
      handshake->Accept(/*has_link=*/false);
    } else {
      handshake->Refuse(status.error().message());
    }
  }
  std::unique_ptr<peers::FrameStream> frames = handshake->TakeStream();
  RETURN_IF_ERROR(frames->Watch(*poller, 0, {}));
  return peers::NewChannel(network, std::move(frames), handshake->peer());
}

}  // namespace

// The only random input of a channel is the nonce, which must not be predictable from a seed.
Result<std::unique_ptr<Channel>> Channel::Open(net::Network& network, const std::string& address,
                                               const PeerIdentity& self,
                                               const PeerSecurity& security, std::uint64_t /*seed*/,
                                               std::uint64_t timeout_nanos) {
  return DialChannel(network, address, self, security, timeout_nanos)
      .WithContext("opening a channel to " + address + ": ");
}

}  // namespace beachdb::cluster
