// An established link: it splits outgoing messages into frames and reassembles incoming ones. A
// link that fails only records the reason, so that it can fail while its messages are being
// delivered. The transport removes it later.
//
// Thread safety: any thread may send, close and ask for the state. One thread, the reader, polls
// and reads the socket, and one, the keeper, runs the timers. They may be the same. No call waits
// for the peer, and the two mutexes are never held together.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "base/mutex.h"
#include "beachdb/result.h"
#include "net/network.h"
#include "peers/byte_buffer.h"
#include "peers/flows.h"
#include "peers/frame_stream.h"
#include "peers/peer_identity.h"
#include "peers/send_queue.h"
#include "peers/transport.h"
#include "peers/wire.h"

namespace beachdb::cluster::peers {

// Two readings of time, in nanoseconds.
struct Instant {
  std::uint64_t real = 0;
  // This time stands still while the owner does not call Poll. Timeouts use it, so that a peer is
  // not blamed for this node's own stall.
  std::uint64_t polled = 0;
};

// Decides how many bytes may wait ahead of an urgent message, in a link's output buffer and in the
// kernel's. A fixed limit would either delay heartbeats on a slow link or throttle a fast one, so
// the window follows the number of bytes that the link has recently carried in kDelayNanos.
//
// The window is a power of two, so that it changes rarely. Thread safety: none.
class SendWindow {
 public:
  static constexpr std::size_t kBytesMin = 16u << 10;
  static constexpr std::size_t kBytesMax = 4u << 20;
  static constexpr std::uint64_t kDelayNanos = 25'000'000;

  std::size_t bytes() const { return bytes_; }

  // Records a write of `taken` bytes. `burst` counts them together with the bytes of the writes
  // immediately before it.
  void NoteWrite(std::size_t taken, std::size_t burst) {
    written_ += taken;
    // The kernel holds at most a window and one more write, so a third window has left at once.
    if (burst >= 3 * bytes_) bytes_ = std::min(2 * bytes_, kBytesMax);
  }

  // Adapts the window to the bytes that were written in the `nanos` since the previous call. The
  // window of an idle link shrinks too, because the link may be slower when it is next used.
  void Adapt(std::uint64_t nanos) {
    const std::size_t carried =
        std::exchange(written_, 0) * kDelayNanos / std::max(nanos, kDelayNanos);
    bytes_ = std::clamp(std::max(bytes_ / 2, std::bit_floor(carried)), kBytesMin, kBytesMax);
  }

 private:
  std::size_t bytes_ = kBytesMin;
  std::size_t written_ = 0;
};

class Link final : public FlowSender {
 public:
  struct Options {
    std::uint64_t tag = 0;  // identifies the connection to the poller
    bool uses_tls = false;
    bool is_side = false;  // see side_connections.h
    std::size_t message_max = Transport::kMessageMax;
    std::size_t queued_max = Transport::kQueuedMax;
  };

  // `self` must outlive the link, and always holds this node's current cluster.
  // If `frames` is null, messages wait for SetStream.
  Link(std::unique_ptr<FrameStream> frames, const PeerIdentity& self, PeerIdentity peer,
       Options options, Instant now);

  const PeerIdentity& peer() const { return peer_; }  // as of the handshake
  ClusterId peer_cluster() const { return peer_cluster_; }
  const Options& options() const { return options_; }
  bool is_open() const { return is_open_; }
  Status status() const EXCLUDES(mu_);
  // Closes the link if `status` is an error. A closed link delivers no more messages.
  void Close(const Status& status) EXCLUDES(mu_);

  bool Send(FlowMessage&& message) override EXCLUDES(mu_);
  void Flush() override EXCLUDES(mu_);
  std::size_t Queued(FlowId flow) const override EXCLUDES(mu_);
  // Returns the bytes that the socket has not taken yet, without the bulk queues of other flows.
  std::size_t QueuedForOwner() const EXCLUDES(mu_);

  // ---- for the reader ----
  // Returns whether the reader must call FlushAndWatch before it waits.
  bool needs_poller() const { return writer_ == Writer::kReader || !is_open(); }
  // Writes a bounded number of bytes, and tells the poller which events the link waits for.
  void FlushAndWatch(net::Poller& poller) EXCLUDES(mu_);
  // Reads a bounded number of bytes, and delivers the messages that they complete. Returns whether
  // any bytes have arrived.
  bool Receive(MessageHandler& handler);
  // Delivers the messages that have already been read.
  void Deliver(MessageHandler& handler);
  bool peer_spreads() const { return peer_spreads_; }  // A Spread frame has arrived.

  // ---- for the keeper ----
  bool has_stream() const { return frames_ != nullptr; }
  // REQUIRES: the link has no stream and no reader yet.
  void SetStream(std::unique_ptr<FrameStream> frames) { frames_ = std::move(frames); }
  // Sets the reader's poller, which the link wakes when needs_poller() becomes true.
  void SetPoller(std::shared_ptr<net::Poller> poller) EXCLUDES(mu_);
  std::uint64_t AgeAt(Instant now) const { return now.real - opened_at_; }
  std::uint64_t SilenceAt(Instant now) const { return now.polled - heard_at_; }
  void NoteHeard(Instant now) { heard_at_ = now.polled; }
  // Sends a keepalive if the link is idle, and closes the link if the peer is silent.
  void CheckTimers(Instant now) EXCLUDES(mu_);
  // Tells the peer this node's cluster, or closes the link if the peer belongs to another one.
  void AnnounceCluster() EXCLUDES(mu_);
  void AskToSpread() EXCLUDES(mu_);

 private:
  // Names the thread that is responsible for the queued bytes.
  enum class Writer : std::uint8_t {
    kNone,    // The next thread that flushes writes them.
    kActive,  // A thread is in WriteQueued, and owns the output of `frames_`.
    kReader,  // The reader writes them when the socket is writable.
  };
  // The incoming message of one priority.
  struct Lane {
    FrameType piece;
    FrameType end;
    ByteBuffer arriving = {};
  };

  void CloseLocked(const Error& error) REQUIRES(mu_);
  std::size_t Unsent() const REQUIRES(mu_) { return queue_.bytes() + framed_.size() + writing_; }
  // Returns the size that the send window allows for `framed_`.
  std::size_t FramedMax() const REQUIRES(mu_);
  // These two functions unlock the mutex during each system call.
  void WriteQueued() REQUIRES(mu_);
  Result<std::size_t> WriteOnce() REQUIRES(mu_);
  void LimitUnsent(std::size_t window) REQUIRES(stream_mu_);
  Result<std::size_t> ReadOnce() EXCLUDES(stream_mu_);
  Status OnFrame(const Frame& frame, MessageHandler& handler);
  Status CheckCluster() const;
  // Adapts the window and returns it. Queues a keepalive if one is due.
  std::size_t CheckOutput(Instant now) EXCLUDES(mu_);
  Status CheckStream(std::size_t window) EXCLUDES(stream_mu_);

  std::unique_ptr<FrameStream> frames_;
  const PeerIdentity& self_;
  const PeerIdentity peer_;
  const Options options_;
  std::atomic<ClusterId> peer_cluster_;

  // The reader owns this state.
  std::array<Lane, 2> lanes_{{{FrameType::kUrgentPiece, FrameType::kUrgentEnd},
                              {FrameType::kBulkPiece, FrameType::kBulkEnd}}};
  bool peer_spreads_ = false;

  // The keeper owns these times.
  const std::uint64_t opened_at_;  // real time
  std::uint64_t heard_at_;         // polled time
  std::uint64_t wrote_at_;         // the real time of the last CheckTimers before the latest write
  std::uint64_t checked_at_;       // the real time of the latest CheckTimers

  Mutex stream_mu_;  // is held for each call of the stream, except for a read without TLS
  std::size_t unsent_limit_ GUARDED_BY(stream_mu_) = 0;  // the window that the stream has

  mutable Mutex mu_;  // is also held to change the two atomic fields
  std::atomic<bool> is_open_{true};
  std::atomic<Writer> writer_{Writer::kReader};
  bool has_written_ GUARDED_BY(mu_) = false;  // since the latest CheckTimers
  Status status_ GUARDED_BY(mu_);
  std::shared_ptr<net::Poller> poller_ GUARDED_BY(mu_);
  SendQueue queue_ GUARDED_BY(mu_);
  ByteBuffer framed_ GUARDED_BY(mu_);        // the frames for the next write
  std::size_t writing_ GUARDED_BY(mu_) = 0;  // the size of the output of `frames_`
  SendWindow window_ GUARDED_BY(mu_);
};

using Links = std::map<NodeId, std::shared_ptr<Link>>;

// Returns the link to `node` if it is open, and otherwise nullptr.
Link* FindOpen(const Links& links, NodeId node);

}  // namespace beachdb::cluster::peers
