// An established link: it splits outgoing messages into frames and reassembles incoming ones. A
// link that fails only records the reason, so that it can fail while its messages are being
// delivered. The transport removes it later.
//
// Thread safety: none. No call blocks.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "net/network.h"
#include "peers/byte_buffer.h"
#include "peers/frame_stream.h"
#include "peers/peer_identity.h"
#include "peers/send_window.h"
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
