#include "peers/stream_channel.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "peers/wire.h"

namespace beachdb::cluster::peers {
namespace {

class StreamChannel final : public Channel {
 public:
  StreamChannel(Clock& clock, std::unique_ptr<net::Poller> poller,
                std::unique_ptr<FrameStream> frames, PeerIdentity peer)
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
      ASSIGN_OR_RETURN(const std::optional<Frame> frame, frames_->Next(kPayloadMax));
      if (frame) {
        receive_status_ = AddPiece(*frame);
        if (receive_status_.ok() && frame->type == FrameType::kBulkEnd) {
          return std::exchange(arriving_, {});
        }
        continue;
      }
      ASSIGN_OR_RETURN(const std::size_t got, frames_->Read(FrameStream::kBatchBytes));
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

  Status AddPiece(const Frame& frame) {
    if (frame.type != FrameType::kBulkPiece && frame.type != FrameType::kBulkEnd) {
      return Error(Code::kCorruption, "the peer has sent an unexpected frame on a channel");
    }
    if (arriving_.size() + frame.payload.size() > kMessageMax) return TooLarge(Code::kCorruption);
    arriving_ += frame.payload;
    return OkStatus();
  }

  Status SendPieces(std::string_view message, std::uint64_t timeout_nanos) {
    do {
      const std::string_view piece = message.substr(0, kPayloadMax);
      message.remove_prefix(piece.size());
      AppendFrame(frames_->out(), message.empty() ? FrameType::kBulkEnd : FrameType::kBulkPiece,
                  piece);
      if (message.empty() || frames_->out().size() >= FrameStream::kBatchBytes) {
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
  const std::unique_ptr<FrameStream> frames_;
  const PeerIdentity peer_;
  std::string arriving_;  // Survives a timeout, so that Receive can be called again.
  Status send_status_;
  Status receive_status_;
  std::atomic<bool> cancelled_ = false;
};

}  // namespace

Result<std::unique_ptr<Channel>> NewChannel(net::Network& network,
                                            std::unique_ptr<FrameStream> frames,
                                            PeerIdentity peer) {
  ASSIGN_OR_RETURN(auto poller, network.NewPoller());
  return std::unique_ptr<Channel>(
      new StreamChannel(network.clock(), std::move(poller), std::move(frames), std::move(peer)));
}

}  // namespace beachdb::cluster::peers
