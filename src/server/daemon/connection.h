// One client connection on the main port. It parses the received bytes into pipelines of commands,
// and sends their replies. The client's first byte decides whether the connection uses RESP or the
// native protocol.
//
// Commands run in order. While the dispatcher (service/dispatch/dispatcher.h) has one of the
// connection's pipelines, later requests wait, unless that pipeline is marked as unordered.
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

#include "daemon/read_batch.h"
#include "daemon/receipts/open_receipts.h"
#include "daemon/receipts/unsent_pops.h"
#include "net/network.h"
#include "protocol/resp_parser.h"
#include "service/dispatch/dispatcher.h"
#include "service/dispatch/reply_queue.h"
#include "service/session/session.h"
#include "service/time_units.h"

namespace beachdb::server {

// Measures how long a transfer has been stalled. The timer restarts only when the client has
// transferred an eighth of the waiting bytes, so a client cannot hold on to a large buffer by
// transferring one byte now and then.
class StallTimer {
 public:
  void Moved(std::size_t bytes) { moved_ += bytes; }
  // Restarts the timer if the client has transferred at least an eighth of `waiting`. `waiting` is
  // the number of bytes that the server is buffering until the client sends or reads more, or 0 if
  // the server is not waiting for the client.
  void Update(std::uint64_t now, std::size_t waiting) {
    if (!running_ || 8 * moved_ >= waiting) {
      since_ = now;
      moved_ = 0;
    }
    running_ = waiting > 0;
  }
  std::uint64_t stalled_nanos(std::uint64_t now) const { return running_ ? now - since_ : 0; }

 private:
  bool running_ = false;
  std::uint64_t since_ = 0;
  std::size_t moved_ = 0;
};

class RdbSender;
class RdbTransfer;

// The state that all connections of a reactor share during one event loop iteration.
struct LoopState : service::DispatchLoop {
  explicit LoopState(service::Service& service) : confirmer(service, *this) {}

  Confirmer confirmer;
  // From this time on, a stop also holds the scripts on job queues that may not take jobs.
  std::uint64_t holds_scripts_at = service::kForever;
  service::RecentFailure stall;         // The loop has stood still, so clients may have given up.
  std::uint64_t invalidation_work = 0;  // the work units that encoding invalidations has taken
  protocol::Request request;
  std::vector<char> bytes = std::vector<char>(256u << 10);
  RdbSender* rdb_sender = nullptr;
};

// The port on which a client has connected. A Unix socket counts as the main port.
enum class Port : std::uint8_t { kMain, kRedisCluster };

class Connection {
 public:
  Connection(service::Service& service, LoopState& loop, std::uint64_t id,
             std::unique_ptr<net::Stream> stream, Port port);
  ~Connection();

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
  void EndWaits(service::WaitEnd why) { dispatcher_.EndWaits(why); }
  void MarkUnfinishedWrites(const service::Pause::Token& token) {
    dispatcher_.MarkUnfinishedWrites(token);
  }
  void Drop() { phase_ = Phase::kGone; }

  enum class Wants : std::uint8_t { kNothing, kAnotherIteration, kBarrier };
  // Runs a limited number of the connection's pipelines, or adds them to LoopState::outgoing if
  // they need a worker thread. The result says whether the connection needs another event loop
  // iteration, has a run that waits for a read barrier, or needs nothing. Unless `batch` is null, a
  // pipeline of reads may be left to it, together with the wait for its barrier.
  Wants Serve(ReadBatch* batch);
  // Runs the pipeline that was left to the batch, and advances `now` to its end. Returns false if
  // the connection must be served again.
  bool RunRead(service::Evaluator& evaluator, std::size_t planned, std::uint64_t& now);
  // Sends queued replies, and tells the poller which events to wait for. Returns true if the
  // connection was paused by backpressure and can now be served again.
  bool Flush(net::Poller& poller);
  // Enforces deadlines and timeouts, and frees the buffers of an idle connection. Returns true if
  // the reactor must serve and flush the connection.
  bool Sweep();
  // Returns the earliest deadline of the pending requests, or kForever if there is none.
  std::uint64_t due() const;
  // Returns whether the client may be about to record a job that it has just popped, or to commit a
  // transaction. A worker that asks for its next job has done so.
  bool DelaysStop() const;
  bool has_receipts() const { return receipts_ != nullptr && !receipts_->empty(); }
  bool ReceiptsDelayStop() const { return receipts_ != nullptr && receipts_->delays_stop(); }

  // Returns the stream if it must outlive the connection until the stop has saved, and otherwise
  // null. REQUIRES: gone().
  std::unique_ptr<net::Stream> TakeStreamOfShutdown() {
    return session_.awaits_final_save ? std::move(stream_) : nullptr;
  }

  bool gone() const { return phase_ == Phase::kGone; }
  bool shaking_hands() const { return shaking_hands_; }
  std::uint64_t id() const { return session_.id(); }

  // True if the reactor has scheduled this connection to be served in the current event loop
  // iteration.
  bool scheduled = false;
  // The time at which the reactor will call Sweep for a deadline of this connection.
  std::uint64_t checked_at = service::kForever;

 private:
  enum class Phase : std::uint8_t { kOpen, kClosing, kLingering, kGone };

  Wants ServeRequests(ReadBatch* batch);
  // These two functions continue or begin a limited number of runs. They return false if more are
  // possible at once.
  bool ContinueRuns();
  bool BeginRuns(ReadBatch* batch);
  // Takes back the pipeline of a finished run, unless `finished` is null.
  void AfterRun(service::PipelineRef finished);
  // Parses buffered requests into pipeline_. Returns false if there is no request to run.
  bool FillPipeline();
  Result<std::size_t> Parse();
  // Grows the input buffer for the next part of a large request. Returns an error if the memory
  // budget does not allow it.
  Status GrowInput();
  // Handles a broken connection. All replies are discarded from now on, but the writes that were
  // already received still run. Blocking commands take no data.
  void LosePeer();
  // Returns whether CLIENT PAUSE holds pipeline_ back, and updates paused_until_.
  bool IsPausedByAdmin();
  void SetPausedUntil(std::uint64_t until);
  bool DropIfStalled();
  // Returns whether the queued replies wait for the end of a write.
  bool HoldsRepliesForWrite() const;
  void Send();
  void Account();

  // Shows the parsed request to the receipts, and returns whether it must be held back.
  // REQUIRES: the server holds pops, or the connection has receipts.
  bool NoteRequestOfWorker();
  // Closes the connection if a stopping server has held its next request, a pop, beyond its
  // timeout.
  void CloseIfHeldPopIsDue();
  void TakeReceiptNews(service::ReceiptNews& news);
  OpenReceipts::Client ClientState() const;

  // Returns whether a message may be queued. It drops a connection that has too many unsent bytes.
  bool AcceptsPush();
  void DropSlowSubscriber();
  // Sends the connection's queued invalidations, unless they must wait. Returns false if the
  // connection needs another event loop iteration for them. REQUIRES: tracking is on.
  bool SendInvalidations();
  void WriteInvalidations(const std::vector<std::string>& encoded);
  // Returns true if the connection must be served. REQUIRES: tracking is on.
  bool SweepTracking();
  // Notes that a connection without subscriptions has missed no message so far.
  void ForgetMessageGaps();
  // Returns whether the connection has subscriptions, and its node may have missed a message.
  bool MissesMessages() const;
  void SendMonitorLines();

  // Answers SYNC. The connection then runs no command, sends only the file, and closes after it.
  void StartRdb();
  // Queues the next piece of the file if there is space for it.
  void ContinueRdb();
  bool HasSpaceForRdb();

  std::size_t Window();
  std::size_t unparsed() const { return in_.size() - parsed_; }
  bool awaits_other_nodes() const { return session_.awaited_change.number != 0; }
  // Ends the wait for the other nodes, and sends the replies that it has held back.
  void EndWaitForOtherNodes();
  std::size_t unsent() const { return out_.size(); }
  // Returns the bytes that count against Window.
  std::size_t backlog() const { return unsent() + unsent_pops_.memory_usage(); }
  // Returns whether a pipeline has left the connection, and has not come back yet.
  bool has_pending() const { return dispatcher_.runs() > 0; }
  // Returns whether the client has the replies to all the requests that it has sent completely.
  bool is_idle() const {
    return !has_pending() && needs_input_ && unsent() == 0 && !rdb_ &&
           (pipeline_ == nullptr || pipeline_->done());
  }
  bool tracks() const { return session_.tracking != nullptr && phase_ == Phase::kOpen && !rdb_; }

  service::Service& service_;
  LoopState& loop_;
  std::unique_ptr<net::Stream> stream_;
  service::Session session_;
  service::Charge charge_;
  Phase phase_ = Phase::kOpen;
  bool shaking_hands_;
  bool protocol_detected_ = false;
  bool needs_input_ = true;   // true if the unparsed input holds no complete request
  bool input_ended_ = false;  // true if the client will send nothing more
  bool peer_lost_ = false;
  bool paused_ = false;
  // True if the next request has begun to arrive before the client had all earlier replies.
  bool is_pipelined_ = false;
  bool holds_pop_ = false;  // true if the next request would take jobs, and is held back
  net::Interest interest_;
  std::uint64_t held_pop_ends_at_ = service::kForever;
  std::unique_ptr<OpenReceipts> receipts_;  // It is null before the first receipt of a job.
  UnsentPops unsent_pops_{service_.jobs, loop_.confirmer};

  std::string in_;
  std::size_t parsed_ = 0;
  std::size_t requests_of_input_ = 0;  // parsed since the input last held no complete request
  protocol::RespParser parser_;
  service::ReplyQueue out_;
  StallTimer receiving_;
  StallTimer sending_;

  // The pipeline that is being filled, or that waits for its next run. It may be null or finished.
  service::PipelineRef pipeline_;
  service::Dispatcher dispatcher_{service_, session_, loop_, out_};
  std::uint64_t paused_until_ = 0;  // while CLIENT PAUSE holds pipeline_ back, the pause's end

  std::uint64_t message_gaps_ = 0;  // Service::message_gaps when the subscriptions began

  // The time at which invalidations stop waiting for a pipeline that reads no tracked keys.
  std::uint64_t invalidations_due_ = service::kForever;
  std::uint64_t replies_due_ = service::kForever;  // the time at which held replies must be sent

  std::shared_ptr<RdbTransfer> rdb_;  // set once SYNC has started to send its file
  bool rdb_needs_space_ = false;
  bool invalidations_need_space_ = false;  // true if they wait for the client to read its replies

  std::optional<std::uint64_t> logged_out_since_;
  std::uint64_t lingering_since_ = 0;
  std::uint64_t received_at_;
  std::uint64_t reading_since_ = 0;  // the end of the latest pause in reading from the socket
  // The time from which a send timeout is measured. It is updated when the socket accepts bytes,
  // and when sending starts after the reply queue was empty.
  std::uint64_t sent_at_;
};

}  // namespace beachdb::server
