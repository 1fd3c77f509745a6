#include "peers/link.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/check.h"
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
// A thread that writes for other senders must get back to its own work.
constexpr std::size_t kWritesPerCall = 16;
constexpr std::size_t kRetainedBytesMax = 4u << 20;

}  // namespace

Link::Link(std::unique_ptr<FrameStream> frames, const PeerIdentity& self, PeerIdentity peer,
           Options options, Instant now)
    : frames_(std::move(frames)),
      self_(self),
      peer_(std::move(peer)),
      options_(options),
      peer_cluster_(peer_.group.cluster),
      opened_at_(now.real),
      heard_at_(now.polled),
      wrote_at_(now.real),
      checked_at_(now.real) {}

Status Link::status() const {
  MutexLock lock(mu_);
  return status_;
}

void Link::Close(const Status& status) {
  if (status.ok()) return;
  MutexLock lock(mu_);
  CloseLocked(status.error());
}

void Link::CloseLocked(const Error& error) {
  if (!is_open_.exchange(false)) return;
  status_ = error;
  if (poller_ != nullptr) poller_->Wake();
}

void Link::SetPoller(std::shared_ptr<net::Poller> poller) {
  MutexLock lock(mu_);
  poller_ = std::move(poller);
}

// ---- output -------------------------------------------------------------------------------------

bool Link::Send(FlowMessage&& message) {
  const std::size_t size = message.head.size() + message.tail.size();
  CHECK(size <= Transport::kMessageMax);
  MutexLock lock(mu_);
  if (Unsent() + size > options_.queued_max) {
    CloseLocked(Error(Code::kIoError,
                      fmt::format("the peer does not keep up: more than {} wait to be sent to it",
                                  FormatBytes(options_.queued_max))));
  }
  if (!is_open()) return false;
  if (queue_.bytes() == 0 && size <= kPayloadMax &&
      framed_.size() + kHeaderSize + size <= FramedMax()) {
    const bool is_urgent = message.priority == Transport::Priority::kUrgent;
    AppendFrame(framed_, is_urgent ? FrameType::kUrgentEnd : FrameType::kBulkEnd, message.head,
                message.tail);
  } else {
    queue_.Add(std::move(message));
  }
  return true;
}

std::size_t Link::Queued(FlowId flow) const {
  MutexLock lock(mu_);
  return queue_.BulkBytesOf(flow);
}

std::size_t Link::QueuedForOwner() const {
  MutexLock lock(mu_);
  return queue_.urgent_bytes() + queue_.BulkBytesOf(kOwnerFlow) + framed_.size() + writing_;
}

std::size_t Link::FramedMax() const {
  const std::size_t batch = std::min(window_.bytes(), FrameStream::kBatchBytes);
  return batch - std::min(batch, writing_);
}

void Link::LimitUnsent(std::size_t window) {
  if (std::exchange(unsent_limit_, window) != window) frames_->stream().LimitUnsent(window);
}

Result<std::size_t> Link::WriteOnce() {
  std::vector<SendQueue::Waiting> complete = queue_.Fill(framed_, FramedMax());
  frames_->out().TakeFrom(framed_);
  writing_ = frames_->out().size();
  const std::size_t window = window_.bytes();
  MutexUnlock unlock(mu_);
  complete.clear();
  MutexLock lock(stream_mu_);
  LimitUnsent(window);
  return frames_->Write();
}

void Link::WriteQueued() {
  if (writer_ == Writer::kNone && Unsent() == 0) return;
  writer_ = Writer::kActive;
  for (std::size_t writes = 0, written = 0;
       is_open() && Unsent() > 0 && writes < kWritesPerCall && written < kBytesPerCall; ++writes) {
    const Result<std::size_t> taken = WriteOnce();
    if (!taken.ok()) {
      CloseLocked(taken.error());
      break;
    }
    has_written_ = true;
    writing_ -= *taken;
    written += *taken;
    window_.NoteWrite(*taken, written);
    if (writing_ > 0) break;
  }
  writer_ = Unsent() > 0 ? Writer::kReader : Writer::kNone;
}

void Link::Flush() {
  MutexLock lock(mu_);
  if (writer_ != Writer::kNone) return;
  WriteQueued();
  if (writer_ == Writer::kReader && poller_ != nullptr) poller_->Wake();
}

void Link::FlushAndWatch(net::Poller& poller) {
  net::Interest interest;
  {
    MutexLock lock(mu_);
    if (writer_ != Writer::kActive) WriteQueued();
    if (is_open()) interest = {.read = true, .write = writer_ == Writer::kReader};
  }
  Close(frames_->Watch(poller, options_.tag, interest));
}

// ---- input --------------------------------------------------------------------------------------

Result<std::size_t> Link::ReadOnce() {
  if (!options_.uses_tls) return frames_->Read(FrameStream::kBatchBytes);
  MutexLock lock(stream_mu_);
  return frames_->Read(FrameStream::kBatchBytes);
}

bool Link::Receive(MessageHandler& handler) {
  std::size_t received = 0;
  for (std::size_t reads = 0; is_open() && reads < kReadsPerCall && received < kBytesPerCall;
       ++reads) {
    const Result<std::size_t> got = ReadOnce();
    if (!got.ok()) Close(got.error());
    if (!got.ok() || *got == 0) break;
    received += *got;
    Deliver(handler);
    // A short read has emptied a plain socket. TLS returns one record at a time, and stopping there
    // would make the owner sync once for each of the peer's writes.
    if (*got < FrameStream::kBatchBytes && !options_.uses_tls) break;
  }
  return received > 0;
}

void Link::Deliver(MessageHandler& handler) {
  while (is_open()) {
    const Result<std::optional<Frame>> frame = frames_->Next(kPayloadMax);
    if (!frame.ok()) return Close(frame.error());
    if (!*frame) return;
    Close(OnFrame(**frame, handler));
  }
}

Status Link::OnFrame(const Frame& frame, MessageHandler& handler) {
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
  if (frame.type == FrameType::kSpread && !options_.is_side) {
    peer_spreads_ = true;
    return OkStatus();
  }
  if (frame.type == FrameType::kJoined && !options_.is_side &&
      frame.payload.size() == sizeof(ClusterId)) {
    const ClusterId cluster = LoadFixed64(frame.payload.data());
    if (peer_cluster_ == 0 || peer_cluster_ == cluster) {
      peer_cluster_ = cluster;
      return CheckCluster();
    }
  }
  return Error(Code::kCorruption, fmt::format("the peer has sent an unexpected frame of type {}",
                                              static_cast<int>(frame.type)));
}

// ---- upkeep -------------------------------------------------------------------------------------

std::size_t Link::CheckOutput(Instant now) {
  const std::uint64_t before = std::exchange(checked_at_, now.real);
  MutexLock lock(mu_);
  window_.Adapt(now.real - before);
  if (std::exchange(has_written_, false)) wrote_at_ = before;
  if (now.real - wrote_at_ >= kKeepaliveNanos && Unsent() == 0)
    AppendFrame(framed_, FrameType::kKeepalive, {});
  return window_.bytes();
}

Status Link::CheckStream(std::size_t window) {
  MutexLock lock(stream_mu_);
  LimitUnsent(window);
  // The CAs may have been replaced since the handshake.
  return frames_->stream().CheckPeer();
}

void Link::CheckTimers(Instant now) {
  if (SilenceAt(now) >= kSilenceNanosMax) {
    Close(Error(Code::kIoError, "the peer has sent nothing for 3 seconds"));
  }
  Close(CheckStream(CheckOutput(now)));
  Flush();
}

Status Link::CheckCluster() const {
  PeerIdentity peer = peer_;
  peer.group.cluster = peer_cluster_;
  return CheckCompatible(self_, peer, Purpose::kLink);
}

void Link::AnnounceCluster() {
  Close(CheckCluster());
  std::string payload;
  PutFixed64(payload, self_.group.cluster);
  MutexLock lock(mu_);
  AppendFrame(framed_, FrameType::kJoined, payload);
}

void Link::AskToSpread() {
  {
    MutexLock lock(mu_);
    AppendFrame(framed_, FrameType::kSpread, {});
  }
  Flush();
}

Link* FindOpen(const Links& links, NodeId node) {
  const auto found = links.find(node);
  return found != links.end() && found->second->is_open() ? found->second.get() : nullptr;
}

}  // namespace beachdb::cluster::peers
