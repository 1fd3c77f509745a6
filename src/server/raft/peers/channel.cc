#include "peers/channel.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "net/address.h"
#include "peers/frame_stream.h"
#include "peers/handshake.h"
#include "peers/wire.h"

namespace beachdb::cluster {
namespace {

class StreamChannel final : public Channel {
 public:
  StreamChannel(Clock& clock, std::unique_ptr<net::Poller> poller,
                std::unique_ptr<peers::FrameStream> frames, PeerIdentity peer)
      : clock_(clock),
        poller_(std::move(poller)),
        frames_(std::move(frames)),
        peer_(std::move(peer)) {}

  const PeerIdentity& peer() const override { return peer_; }

  Status Send(std::string_view message, std::uint64_t timeout_nanos) override {
    if (message.size() > kMessageMax) return TooLarge(Code::kInvalidArgument);
    RETURN_IF_ERROR(send_status_);
    // No message can follow one that was sent only in part.
    send_status_ = SendPieces(message, timeout_nanos);
    return send_status_;
  }

  Result<std::string> Receive(std::uint64_t timeout_nanos) override {
    std::uint64_t progress_at = clock_.MonotonicNanos();
    while (true) {
      RETURN_IF_ERROR(CheckUsable());
      RETURN_IF_ERROR(receive_status_);
      ASSIGN_OR_RETURN(const std::optional<peers::Frame> frame, frames_->Next(peers::kPayloadMax));
      if (frame) {
        receive_status_ = AddPiece(*frame);
        if (receive_status_.ok() && frame->type == peers::FrameType::kBulkEnd) {
          return std::exchange(arriving_, {});
        }
        continue;
      }
      ASSIGN_OR_RETURN(const std::size_t got, frames_->Read(peers::FrameStream::kBatchBytes));
      if (got > 0) {
        progress_at = clock_.MonotonicNanos();
      } else {
        RETURN_IF_ERROR(Await({.read = true}, progress_at, timeout_nanos));
      }
    }
  }

  void Cancel() override {
    cancelled_ = true;
    poller_->Wake();
  }

 private:
  static Error TooLarge(Code code) {
    return {code, "a message on a channel is too large: the limit is " + FormatBytes(kMessageMax)};
  }

  Status CheckUsable() const {
    if (cancelled_) return Error(Code::kShutDown, "the channel was cancelled");
    return frames_->stream().CheckPeer();  // The CAs may have been replaced since the handshake.
  }

  Status AddPiece(const peers::Frame& frame) {
    if (frame.type != peers::FrameType::kBulkPiece && frame.type != peers::FrameType::kBulkEnd) {
      return Error(Code::kCorruption, "the peer has sent an unexpected frame on a channel");
    }
    if (arriving_.size() + frame.payload.size() > kMessageMax) return TooLarge(Code::kCorruption);
    arriving_ += frame.payload;
    return OkStatus();
  }

  Status SendPieces(std::string_view message, std::uint64_t timeout_nanos) {
    do {
      const std::string_view piece = message.substr(0, peers::kPayloadMax);
      message.remove_prefix(piece.size());
      peers::AppendFrame(
          frames_->out(),
          message.empty() ? peers::FrameType::kBulkEnd : peers::FrameType::kBulkPiece, piece);
      if (message.empty() || frames_->out().size() >= peers::FrameStream::kBatchBytes) {
        RETURN_IF_ERROR(WriteAll(timeout_nanos));
      }
    } while (!message.empty());
    return OkStatus();
  }

  Status WriteAll(std::uint64_t timeout_nanos) {
    std::uint64_t progress_at = clock_.MonotonicNanos();
    while (!frames_->out().empty()) {
      RETURN_IF_ERROR(CheckUsable());
      ASSIGN_OR_RETURN(const std::size_t taken, frames_->Write());
      if (taken > 0) {
        progress_at = clock_.MonotonicNanos();
      } else {
        RETURN_IF_ERROR(Await({.write = true}, progress_at, timeout_nanos));
      }
    }
    return OkStatus();
  }

  Status Await(net::Interest interest, std::uint64_t progress_at, std::uint64_t timeout_nanos) {
    const std::uint64_t waited = clock_.MonotonicNanos() - progress_at;
    if (waited >= timeout_nanos) {
      return Error(Code::kIoError, fmt::format("the channel to {} has made no progress for {} ms",
                                               peer_.address, timeout_nanos / 1'000'000));
    }
    RETURN_IF_ERROR(frames_->Watch(*poller_, 0, interest));
    poller_->Wait(std::min(timeout_nanos - waited, kWaitNanosMax));
    return OkStatus();
  }

  // This limit keeps a poller's deadline from overflowing when the timeout is practically infinite.
  static constexpr std::uint64_t kWaitNanosMax = 3'600'000'000'000;

  Clock& clock_;
  const std::unique_ptr<net::Poller> poller_;
  const std::unique_ptr<peers::FrameStream> frames_;
  const PeerIdentity peer_;
  std::string arriving_;  // Survives a timeout, so that Receive can be called again.
  Status send_status_;
  Status receive_status_;
  std::atomic<bool> cancelled_ = false;
};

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

Result<std::unique_ptr<Channel>> peers::NewChannel(net::Network& network,
                                                   std::unique_ptr<FrameStream> frames,
                                                   PeerIdentity peer) {
  ASSIGN_OR_RETURN(auto poller, network.NewPoller());
  return std::unique_ptr<Channel>(
      new StreamChannel(network.clock(), std::move(poller), std::move(frames), std::move(peer)));
}

}  // namespace beachdb::cluster
