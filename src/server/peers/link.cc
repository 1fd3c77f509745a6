#include "peers/link.h"

#include <algorithm>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "base/coding.h"
#include "base/strings.h"
#include "peers/handshake.h"

namespace beachdb::cluster::peers {
namespace {

// A keepalive is due early enough that a healthy link carries data at least once in every second.
constexpr std::uint64_t kKeepaliveNanos = 700'000'000;
constexpr std::uint64_t kSilenceNanosMax = 3'000'000'000;
// One call reads or writes about this many bytes at most, so that the owner's timers stay accurate.
constexpr std::size_t kBytesPerCall = 2u << 20;
constexpr std::size_t kReadsPerCall = 256;
constexpr std::size_t kRetainedBytesMax = 4u << 20;

}  // namespace

Link::Link(std::unique_ptr<FrameStream> frames, const PeerIdentity& self, PeerIdentity peer,
           Options options, Instant now)
    : frames_(std::move(frames)),
      self_(self),
      peer_(std::move(peer)),
      options_(options),
      opened_at_(now.real),
      heard_at_(now.polled),
      wrote_at_(now.real),
      checked_at_(now.real) {
  ApplyWindow();
}

void Link::Close(const Status& status) {
  if (is_open()) status_ = status;
}

void Link::Send(Transport::Priority priority, std::string message) {
  Lane& lane = lanes_[static_cast<std::size_t>(priority)];
  if (queued() + message.size() > options_.queued_max) {
    Close(Error(Code::kIoError,
                fmt::format("the peer does not keep up: more than {} wait to be sent to it",
                            FormatBytes(options_.queued_max))));
  } else if (queued_ == 0 && message.size() <= kPayloadMax &&
             kHeaderSize + message.size() <= OutputSpace()) {
    AppendFrame(frames_->out(), lane.end, message);
  } else {
    queued_ += kHeaderSize + message.size();
    lane.waiting.push_back(std::move(message));
  }
}

std::size_t Link::OutputSpace() const {
  const std::size_t batch = std::min(window_.bytes(), FrameStream::kBatchBytes);
  return batch - std::min(batch, frames_->out().size());
}

void Link::ApplyWindow() {
  if (std::exchange(unsent_limit_, window_.bytes()) != window_.bytes())
    frames_->stream().LimitUnsent(unsent_limit_);
}

void Link::FillOutput() {
  for (Lane& lane : lanes_) {
    while (!lane.waiting.empty() && OutputSpace() > kHeaderSize) {
      const std::string_view message = lane.waiting.front();
      const std::string_view piece =
          message.substr(lane.framed, std::min(kPayloadMax, OutputSpace() - kHeaderSize));
      lane.framed += piece.size();
      queued_ -= piece.size();
      const bool is_last = lane.framed == message.size();
      AppendFrame(frames_->out(), is_last ? lane.end : lane.piece, piece);
      if (is_last) {
        queued_ -= kHeaderSize;
        lane.framed = 0;
        lane.waiting.pop_front();
      }
    }
  }
}

void Link::Flush(net::Poller& poller) {
  if (!is_open()) return;
  for (std::size_t written = 0; queued() > 0 && written < kBytesPerCall;) {
    FillOutput();
    const Result<std::size_t> taken = frames_->Write();
    if (!taken.ok()) return Close(taken.error());
    has_written_ = true;
    written += *taken;
    window_.NoteWrite(*taken, written);
    ApplyWindow();
    if (!frames_->out().empty()) break;
  }
  Close(frames_->Watch(poller, options_.tag, {.read = true, .write = queued() > 0}));
}

void Link::Receive(PeerHandler& handler, Instant now) {
  std::size_t received = 0;
  for (std::size_t reads = 0; is_open() && reads < kReadsPerCall && received < kBytesPerCall;
       ++reads) {
    const Result<std::size_t> got = frames_->Read(FrameStream::kBatchBytes);
    if (!got.ok()) return Close(got.error());
    if (*got == 0) return;
    heard_at_ = now.polled;
    received += *got;
    Deliver(handler);
    // A short read has emptied a plain socket. TLS returns one record at a time, and stopping there
    // would make the owner sync once for each of the peer's writes.
    if (*got < FrameStream::kBatchBytes && !options_.uses_tls) return;
  }
}

void Link::Deliver(PeerHandler& handler) {
  while (is_open()) {
    const Result<std::optional<Frame>> frame = frames_->Next(kPayloadMax);
    if (!frame.ok()) return Close(frame.error());
    if (!*frame) return;
    Close(OnFrame(**frame, handler));
  }
}

Status Link::OnFrame(const Frame& frame, PeerHandler& handler) {
  for (Lane& lane : lanes_) {
    if (frame.type != lane.piece && frame.type != lane.end) continue;
    if (lane.arriving.size() + frame.payload.size() > options_.message_max) {
      return Error(Code::kCorruption,
                   "a message is too large: the limit is " + FormatBytes(options_.message_max));
    }
    if (frame.type == lane.end && lane.arriving.empty()) {
      handler.OnMessage(peer_.node, frame.payload);
      return OkStatus();
    }
    lane.arriving.Append(frame.payload);
    if (frame.type == lane.end) {
      handler.OnMessage(peer_.node, lane.arriving.view());
      lane.arriving.Clear(kRetainedBytesMax);
    }
    return OkStatus();
  }
  if (frame.type == FrameType::kKeepalive) return OkStatus();
  if (frame.type == FrameType::kRefuse) {
    return Error(Code::kIoError, "the peer has refused the connection: " +
                                     EscapeBytes(frame.payload, kHandshakePayloadMax));
  }
  if (frame.type == FrameType::kJoined && frame.payload.size() == sizeof(ClusterId)) {
    const ClusterId cluster = LoadFixed64(frame.payload.data());
    if (peer_.group.cluster == 0 || peer_.group.cluster == cluster) {
      peer_.group.cluster = cluster;
      return CheckCompatible(self_, peer_, Purpose::kLink);
    }
  }
  return Error(Code::kCorruption, fmt::format("the peer has sent an unexpected frame of type {}",
                                              static_cast<int>(frame.type)));
}

void Link::CheckTimers(Instant now) {
  window_.Adapt(now.real - std::exchange(checked_at_, now.real));
  ApplyWindow();
  if (std::exchange(has_written_, false)) wrote_at_ = now.real;
  if (now.real - wrote_at_ >= kKeepaliveNanos && queued() == 0) {
    AppendFrame(frames_->out(), FrameType::kKeepalive, {});
  }
  if (SilenceAt(now) >= kSilenceNanosMax) {
    Close(Error(Code::kIoError, "the peer has sent nothing for 3 seconds"));
  }
  // The CAs may have been replaced since the handshake.
  Close(frames_->stream().CheckPeer());
}

void Link::AnnounceCluster() {
  Close(CheckCompatible(self_, peer_, Purpose::kLink));
  std::string payload;
  PutFixed64(payload, self_.group.cluster);
  AppendFrame(frames_->out(), FrameType::kJoined, payload);
}

Link* FindOpen(const Links& links, NodeId node) {
  const auto found = links.find(node);
  return found != links.end() && found->second->is_open() ? found->second.get() : nullptr;
}

}  // namespace beachdb::cluster::peers
