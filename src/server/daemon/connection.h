// One client connection on the main port. It parses the received bytes into pipelines of commands,
// and sends their replies. The client's first byte decides whether the connection uses RESP or the
// native protocol.
//
// Commands run in order. While a worker thread has one of the connection's pipelines, later
// requests wait, unless that pipeline is marked as unordered.
//
// The connection applies backpressure in two steps. It stops running requests when its unsent
// replies reach a size limit (see Window), and it stops reading from the socket when enough
// requests are waiting.
//
// A connection goes through these phases:
//
//   kOpen       Requests are served. The phase ends after QUIT or a protocol error, when the
//               client has finished sending, or when the server stops.
//   kClosing    The remaining replies are sent.
//   kLingering  Input is discarded until the client closes or a timeout passes. Closing a socket
//               with unread input would reset it and destroy the replies in transit.
//   kGone       The reactor destroys the connection. A connection that is killed or has stalled
//               enters this phase directly.
//
// Only the thread of the connection's reactor may use it.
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
#include "service/routing/router.h"
#include "service/session/session.h"
#include "service/time_units.h"

namespace beachdb::server {

class RdbSender;
class RdbTransfer;

// The state that all connections of a reactor share during one event loop iteration.
struct LoopState {
  std::uint64_t now = 0;
  std::optional<std::uint64_t> stopping_since;
  // The read barrier (see LogView::RequestBarrier) that all reads of this iteration share.
  std::optional<std::uint64_t> barrier;
  std::size_t answered = 0;             // the number of pipelines that the reactor ran itself
  std::uint64_t invalidation_work = 0;  // the work units that encoding invalidations has taken
  std::vector<service::PipelineRef> outgoing;
  service::RoutingLoop routing;  // is used only in a sharded cluster
  protocol::Request request;
  std::vector<char> bytes = std::vector<char>(256u << 10);
  RdbSender* rdb_sender = nullptr;
};

// The port on which a client has connected. A Unix socket counts as the main port.
enum class Port : std::uint8_t { kMain, kRedisCluster };

class Connection final : private service::RouterClient {
 public:
  Connection(service::Service& service, LoopState& loop, std::uint64_t id,
             std::unique_ptr<net::Stream> stream, Port port);
  ~Connection() override;

  // Reads once from the socket into the input buffer.
  void Receive();
  // Takes back a pipeline from a worker thread, and queues its replies. Ignores a pipeline that has
  // already timed out.
  void OnComplete(const service::PipelineRef& pipeline);
  // Queues a published message for this subscriber.
  void DeliverMessage(const service::Subscription& subscription,
                      const std::shared_ptr<const service::Message>& message);
  // Queues the invalidations that another connection has redirected to this one.
  void DeliverInvalidations(const std::vector<std::string>& encoded);
  // Ends the waits of the blocking commands that are in progress.
  void EndWaits(service::WaitEnd why);
  void Drop() { phase_ = Phase::kGone; }

  enum class Wants : std::uint8_t { kNothing, kAnotherIteration, kBarrier };
  // Runs a limited number of the connection's pipelines, or adds them to LoopState::outgoing if
  // they need a worker thread. The result says whether the connection needs another event loop
  // iteration, is waiting for a read barrier, or needs nothing.
  Wants Serve();
  // Sends queued replies, and tells the poller which events to wait for. Returns true if the
  // connection was paused by backpressure and can now be served again.
  bool Flush(net::Poller& poller);
  // Enforces deadlines and timeouts, and frees the buffers of an idle connection. Returns true if
  // the reactor must serve and flush the connection.
  bool Sweep();
  // Returns the earliest deadline of the pending requests, or kForever if there is none.
  std::uint64_t due() const;

  bool gone() const { return phase_ == Phase::kGone; }
  bool shaking_hands() const { return shaking_hands_; }
  std::uint64_t id() const { return session_.id(); }

  // True if the reactor has scheduled this connection to be served in the current event loop
  // iteration.
  bool scheduled = false;

 private:
  enum class Phase : std::uint8_t { kOpen, kClosing, kLingering, kGone };
  // A pipeline that has been handed to a worker thread.
  struct InFlight {
    service::PipelineRef pipeline;
    std::size_t from;  // the index of the first command that has no reply yet
    std::uint64_t sent;
    std::uint64_t deadline;
    // Set while the first command may block: the time at which its wait ends, or kForever.
    std::optional<std::uint64_t> waits_until = {};
    // If true, no worker has the pipeline, because it waits for Pipeline::awaited_time_ms.
    bool awaits_time = false;
  };

  Wants ServeRequests();
  // Parses buffered requests into pipeline_. Returns false if there is no request to run.
  bool FillPipeline();
  Result<std::size_t> Parse();
  // Grows the input buffer for the next part of a large request. Returns an error if the memory
  // budget does not allow it.
  Status GrowInput();
  // Handles a broken connection. All replies are discarded from now on, but the writes that were
  // already received still run.
  void LosePeer();
  // Returns whether CLIENT PAUSE holds pipeline_ back, and updates paused_until_.
  bool IsPausedByAdmin();
  void SetPausedUntil(std::uint64_t until);
  // Runs pipeline_ on this thread, or submits it to a worker. Returns false if the pipeline must
  // first wait for its read barrier.
  bool Dispatch();
  void Submit();
  // Submits the pipelines whose awaited time has been logged. Returns false if any still waits.
  bool ResubmitAfterTime();
  void EndWait(InFlight& submitted, service::WaitEnd why);
  // Replies with an error to every command of the pipeline from index `from` on. Writes and
  // maintenance commands get the error `unknown`, because they may have been applied. All other
  // commands get the error `why`.
  void RefuseFrom(const service::Pipeline& pipeline, std::size_t from, const Error& why,
                  const Error& unknown);
  bool AnswerTimedOut();
  bool DropIfStalled();
  void Send();
  void Account();

  // connection_pushes.cc defines the next six functions.
  // Returns whether a message may be queued. It drops a connection that has too many unsent bytes.
  bool AcceptsPush();
  void DropSlowSubscriber();
  // Sends the connection's queued invalidations, unless they must wait. Returns false if the
  // connection needs another event loop iteration for them. REQUIRES: tracking is on.
  bool SendInvalidations();
  void WriteInvalidations(const std::vector<std::string>& encoded);
  // Returns true if the connection must be served. REQUIRES: tracking is on.
  bool SweepTracking();
  // Returns whether the connection has subscriptions, and its node may have missed a message.
  bool MissesMessages() const;
  void SendMonitorLines();

  // connection_routed.cc defines the next three functions.
  service::Router& router();  // Creates the router if there is none.
  void DispatchRouted();
  void AdvanceRouter();  // REQUIRES: there is a router.
  void SendReplies(std::string& replies) override { out_.Take(replies); }
  bool has_left() const override { return input_ended_ || peer_lost_; }
  void CloseWhenAnswered() override { closes_when_answered_ = true; }

  // connection_rdb.cc defines the next three functions.
  void StartRdb();
  // Queues the next piece of the file if there is space for it.
  void ContinueRdb();
  bool HasSpaceForRdb();

  std::size_t Window();
  std::size_t unparsed() const { return in_.size() - parsed_; }
  std::size_t unsent() const { return out_.size(); }
  bool awaits_workers() const;
  // Returns whether a pipeline has left the connection, and has not come back yet.
  bool has_pending() const { return !in_flight_.empty() || (router_ && router_->runs() > 0); }
  bool tracks() const { return session_.tracking != nullptr && phase_ == Phase::kOpen && !rdb_; }

  service::Service& service_;
  LoopState& loop_;
  const std::unique_ptr<net::Stream> stream_;
  service::Session session_;
  service::Charge charge_;
  Phase phase_ = Phase::kOpen;
  bool shaking_hands_;
  bool protocol_detected_ = false;
  bool needs_input_ = true;   // true if the unparsed input holds no complete request
  bool input_ended_ = false;  // true if the client will send nothing more
  bool peer_lost_ = false;
  bool paused_ = false;
  // True if this node of a cluster cannot serve the client, which should try another one.
  bool closes_when_answered_ = false;
  net::Interest interest_;

  std::string in_;
  std::size_t parsed_ = 0;
  protocol::RespParser parser_;
  ReplyQueue out_;
  StallTimer receiving_;
  StallTimer sending_;

  // The pipeline that is being filled or run. It may be null or already finished.
  service::PipelineRef pipeline_;
  struct Barrier {
    std::uint64_t number;
    std::uint64_t deadline;
  };
  std::optional<Barrier> barrier_;  // the read barrier that pipeline_ is waiting for
  std::vector<InFlight> in_flight_;
  std::unique_ptr<service::Router> router_;  // null unless the cluster is sharded
  std::uint64_t paused_until_ = 0;  // while CLIENT PAUSE holds pipeline_ back, the pause's end

  std::uint64_t message_gaps_ = 0;  // Service::message_gaps when the subscriptions began

  // True if invalidations must wait for the replies of the pipeline that is in flight.
  bool reads_tracked_keys_ = false;
  bool invalidations_need_space_ = false;  // true if they wait for the client to read its replies
  // The time at which invalidations stop waiting for a pipeline that reads no tracked keys.
  std::uint64_t invalidations_due_ = service::kForever;

  std::shared_ptr<RdbTransfer> rdb_;  // set once SYNC has started to send its file
  bool rdb_needs_space_ = false;

  std::optional<std::uint64_t> logged_out_since_;
  std::uint64_t lingering_since_ = 0;
  std::uint64_t received_at_;
  // The time from which a send timeout is measured. It is updated when the socket accepts bytes,
  // and when sending starts after the reply queue was empty.
  std::uint64_t sent_at_;
};

}  // namespace beachdb::server
