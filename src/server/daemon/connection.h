// One client: its bytes become pipelines, and their replies bytes. Its first byte says whether it
// speaks RESP or native frames.
//
// A connection is in one place at a time: while a pipeline of it is away, nothing behind that runs
// (but behind an unordered one). Pressure goes backwards: with a window of replies unread no more
// are made, and with enough requests waiting its socket is not read.
//
//   phase       left by
//   kOpen       Serve: QUIT, no request, or the peer has finished; Sweep: the server stops
//   kClosing    Flush: all replies are sent
//   kLingering  Receive, Sweep: the peer has closed, or had time to. To close a socket with unread
//               bytes would destroy the replies that are under way
//   kGone       from any, at once, when it is killed or has stalled
//
// Thread safety: its reactor's alone.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "daemon/reply_queue.h"
#include "daemon/stall_timer.h"
#include "net/network.h"
#include "protocol/resp_parser.h"
#include "service/session.h"

namespace beachdb::server {

// What the connections of a reactor share for one of its turns.
struct LoopState {
  std::uint64_t now = 0;
  std::optional<std::uint64_t> stopping_since;
  std::optional<std::uint64_t> barrier;  // for all reads of the turn
  std::size_t answered = 0;              // pipelines, by the reactor itself
  std::vector<service::PipelineRef> outgoing;
  protocol::Request request;
  std::vector<char> bytes = std::vector<char>(256u << 10);
};

class Connection {
 public:
  Connection(service::Service& service, LoopState& loop, std::uint64_t id,
             std::unique_ptr<net::Stream> stream);
  ~Connection();

  void Receive();
  void OnComplete(const service::PipelineRef& pipeline);
  void DeliverMessage(const service::Subscription& subscription,
                      const std::shared_ptr<const service::Message>& message);
  void Drop() { phase_ = Phase::kGone; }

  enum class Wants : std::uint8_t { kNothing, kAnotherIteration, kBarrier };
  // Runs a fair share of its requests, or sends them away.
  Wants Serve();
  // Sends replies, and tells the poller what to wait for. True: that has ended a pause.
  bool Flush(net::Poller& poller);
  // Looks at deadlines and timeouts, and gives memory back. True: it is to be served and flushed.
  bool Sweep();
  // When its next deadline passes.
  std::uint64_t due() const;

  bool gone() const { return phase_ == Phase::kGone; }
  bool shaking_hands() const { return shaking_hands_; }
  std::uint64_t id() const { return session_.id(); }

  bool scheduled = false;  // by its reactor, to be served in this turn

 private:
  enum class Phase : std::uint8_t { kOpen, kClosing, kLingering, kGone };
  struct InFlight {
    service::PipelineRef pipeline;
    std::size_t from;  // its first command without a reply
    std::uint64_t sent;
    std::uint64_t deadline;
  };

  // The next pipeline. False: there is no whole request.
  bool FillPipeline();
  Result<std::size_t> Parse();
  // Charges and allocates the buffer for the next part of a large request.
  Status GrowInput();
  // Discards all replies from now on. The writes that have arrived still run.
  void LosePeer();
  // False: it waits for its barrier.
  bool Dispatch();
  void Submit();
  // `unknown`: what those hear that may have written.
  void RefuseFrom(const service::Pipeline& pipeline, std::size_t from, const Error& why,
                  const Error& unknown);
  bool AnswerTimedOut();
  bool DropIfStalled();
  void Send();
  void Account();

  std::size_t Window();
  std::size_t unparsed() const { return in_.size() - parsed_; }
  std::size_t unsent() const { return out_.size(); }
  bool awaits_workers() const;

  service::Service& service_;
  LoopState& loop_;
  const std::unique_ptr<net::Stream> stream_;
  service::Session session_;
  service::Charge charge_;
  Phase phase_ = Phase::kOpen;
  bool shaking_hands_;
  bool protocol_detected_ = false;
  bool needs_input_ = true;   // what is unparsed is no whole request
  bool input_ended_ = false;  // the peer sends no more
  bool peer_lost_ = false;
  bool paused_ = false;
  net::Interest interest_;

  std::string in_;
  std::size_t parsed_ = 0;
  protocol::RespParser parser_;
  ReplyQueue out_;
  StallTimer receiving_;
  StallTimer sending_;

  service::PipelineRef pipeline_;  // that is here; nullptr, or done: none
  struct Barrier {
    std::uint64_t number;
    std::uint64_t deadline;
  };
  std::optional<Barrier> barrier_;  // that it waits for
  std::vector<InFlight> in_flight_;

  std::optional<std::uint64_t> logged_out_since_;
  std::uint64_t lingering_since_ = 0;
  std::uint64_t received_at_;
  std::uint64_t sent_at_;  // or when it last had nothing to send
};

}  // namespace beachdb::server
