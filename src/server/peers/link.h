// An established link: it splits outgoing messages into frames and reassembles incoming ones. A
// link that fails only records the reason, so that it can fail while its messages are being
// delivered. The transport removes it later.
//
// Thread safety: none. No call blocks.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "beachdb/result.h"
#include "net/network.h"
#include "peers/byte_buffer.h"
#include "peers/frame_stream.h"
#include "peers/peer_identity.h"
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

class Link {
 public:
  struct Options {
    std::uint64_t tag = 0;  // identifies the connection to the poller
    bool uses_tls = false;
    std::size_t message_max = Transport::kMessageMax;
    std::size_t queued_max = Transport::kQueuedMax;
  };

  // `self` must outlive the link, and always holds this node's current cluster.
  Link(std::unique_ptr<FrameStream> frames, const PeerIdentity& self, PeerIdentity peer,
       Options options, Instant now);

  const PeerIdentity& peer() const { return peer_; }
  std::uint64_t tag() const { return options_.tag; }
  bool is_open() const { return status_.ok(); }
  const Status& status() const { return status_; }
  std::size_t queued() const { return queued_ + frames_->out().size(); }
  std::uint64_t AgeAt(Instant now) const { return now.real - opened_at_; }
  std::uint64_t SilenceAt(Instant now) const { return now.polled - heard_at_; }

  void Send(Transport::Priority priority, std::string message);
  // Writes a bounded number of bytes, and asks the poller to report when more can be written.
  void Flush(net::Poller& poller);
  // Reads a bounded number of bytes, and delivers the messages that they complete.
  void Receive(PeerHandler& handler, Instant now);
  // Delivers the messages that have already been read.
  void Deliver(PeerHandler& handler);
  // Queues a keepalive if the link is idle, and closes the link if the peer is silent.
  void CheckTimers(Instant now);
  // Tells the peer this node's cluster, or closes the link if the peer belongs to another one.
  void AnnounceCluster();
  // Closes the link if `status` is an error. A closed link delivers no more messages.
  void Close(const Status& status);

 private:
  // The messages of one priority.
  struct Lane {
    FrameType piece;
    FrameType end;
    std::deque<std::string> waiting = {};
    std::size_t framed = 0;  // the bytes of the first waiting message that are already in frames
    ByteBuffer arriving = {};
  };

  // Returns how many more bytes, including frame headers, the output buffer may take.
  std::size_t OutputSpace() const;
  void FillOutput();
  void ApplyWindow();
  Status OnFrame(const Frame& frame, PeerHandler& handler);

  const std::unique_ptr<FrameStream> frames_;
  const PeerIdentity& self_;
  PeerIdentity peer_;
  const Options options_;
  Status status_;
  std::array<Lane, 2> lanes_{{{FrameType::kUrgentPiece, FrameType::kUrgentEnd},
                              {FrameType::kBulkPiece, FrameType::kBulkEnd}}};
  std::size_t queued_ = 0;  // the bytes that wait in the lanes, with one header for each message
  const std::uint64_t opened_at_;  // real time
  std::uint64_t heard_at_;         // polled time
  std::uint64_t wrote_at_;         // real time, as of the latest CheckTimers
  bool has_written_ = false;       // since the latest CheckTimers
  std::uint64_t checked_at_;       // the real time of the latest CheckTimers
  SendWindow window_;
  std::size_t unsent_limit_ = 0;  // the window that the stream was last given
};

using Links = std::map<NodeId, std::unique_ptr<Link>>;

// Returns the link to `node` if it is open, and otherwise nullptr.
Link* FindOpen(const Links& links, NodeId node);

}  // namespace beachdb::cluster::peers
