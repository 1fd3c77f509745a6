// A reactor is an event loop thread that owns a set of connections. Each iteration has four steps:
//
//   1. Wait for a socket, for work from another thread, or for the next deadline.
//   2. Read once from each socket that is ready.
//   3. Answer the reads whose data is in memory (see read_batch.h), and submit the other requests
//      to worker threads. Durable writes may be held back briefly first (see gathering.h).
//   4. Send the replies of each connection that has any.
//
// The reactor's own thread calls Run. Any thread may call the other public methods.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <queue>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "daemon/connection.h"
#include "daemon/gathering.h"
#include "daemon/read_batch.h"
#include "net/network.h"

namespace beachdb::server {

class Reactor {
 public:
  // A callback that takes ownership of pipelines and leaves the vector empty.
  using Submit = std::function<void(std::vector<service::PipelineRef>&)>;
  using AcceptHandler = std::function<void(const net::Listener&, std::unique_ptr<net::Stream>)>;

  Reactor(service::Service& service, std::unique_ptr<net::Poller> poller, Submit submit,
          Submit complete)
      : service_(service),
        poller_(std::move(poller)),
        submit_(std::move(submit)),
        complete_(std::move(complete)) {}

  // Makes this reactor accept connections and pass each one to `on_accept`. Call it before Run.
  Status Listen(std::vector<std::unique_ptr<net::Listener>> listeners, AcceptHandler on_accept);
  // Makes the event loop call `timer` with the time in each iteration, and at the latest at the
  // time that it returns. Call it before Run.
  void SetTimer(std::function<std::uint64_t(std::uint64_t)> timer) { timer_ = std::move(timer); }
  // Sets the sender that answers SYNC. Call it before Run.
  void SetRdbSender(RdbSender& sender) { loop_.rdb_sender = &sender; }
  // Runs the event loop. Returns once Stop has been called and all connections of the server are
  // closed.
  void Run();

  // Makes this reactor the owner of a newly accepted connection.
  void Adopt(std::uint64_t id, std::unique_ptr<net::Stream> stream, Port port = Port::kMain);
  // Passes pipelines that a worker has run back to their connections. Leaves the vector empty.
  void OnComplete(std::vector<service::PipelineRef>& pipelines) EXCLUDES(mu_);
  // Runs `serve` once, before or after the connections are served, unless a later call replaces it.
  // A forward and its reply therefore take no iterations of their own, which would split batches.
  void WakeObservers(std::function<void()> serve) EXCLUDES(mu_);
  // Runs `act` later on the reactor's thread, if the connection still exists then.
  void WithConnection(std::uint64_t connection, std::function<void(Connection&)> act);
  // Delivers published messages to the subscribers on this reactor. A large broadcast is spread
  // over several iterations.
  void Deliver(std::shared_ptr<service::Broadcast> broadcast);
  void Wake();
  // Checks the timeouts and pauses of all connections in the next iteration.
  void SweepSoon();
  // Gives the token to the writes that are in progress in the next iteration.
  void MarkUnfinishedWrites(service::Pause::Token token);
  // Lets no client pop an element from now on, but serves all other commands.
  void HoldPops();
  // Returns for how long after HoldPops the stop should wait, given the connections as the latest
  // sweep has found them. The result is 0 if none of them delays the stop.
  std::uint64_t stop_delay() const { return stop_delay_; }
  // Begins the shutdown. `then` runs on the reactor's thread once the listeners are closed.
  // After kKeepRunning, the reactor serves the observers of shards until a further call.
  enum class AfterClients : std::uint8_t { kExit, kKeepRunning };
  void Stop(
      AfterClients after = AfterClients::kExit, std::function<void()> then = [] {});
  // Returns the streams of the clients whose SHUTDOWN waits for the save. They must be destroyed
  // before the reactor. REQUIRES: Run has returned.
  std::vector<std::unique_ptr<net::Stream>> TakeStreamsOfShutdown() {
    return std::move(streams_of_shutdown_);
  }

 private:
  // The work that other threads have queued for this reactor.
  struct Inbox {
    std::vector<service::PipelineRef> pipelines;
    std::vector<std::function<void()>> tasks;
  };

  void Post(std::function<void()> task) EXCLUDES(mu_);
  std::span<const net::Poller::Ready> Wait() EXCLUDES(mu_);
  // Sets asleep_ if `wants_to` is true and the inbox is empty, and returns its new value.
  bool FallAsleep(bool wants_to) EXCLUDES(mu_);
  void Receive(std::span<const net::Poller::Ready> ready);
  void Accept(net::Listener& listener);
  Status WatchListeners(net::Interest interest);
  void ProcessInbox() EXCLUDES(mu_);
  void DeliverSlice();
  // Checks the timeouts of all connections. It runs about once a second.
  void Sweep();
  // Makes CheckDeadlines visit the connection at its next deadline, unless a sweep comes first.
  void AwaitDeadline(Connection& connection);
  // Checks the timeouts of the connections whose deadlines have come.
  void CheckDeadlines();
  std::uint64_t StopDelay() const;
  void ServeObservers() EXCLUDES(mu_);
  void Serve();
  void Flush();
  // Schedules a connection to be served in this iteration, and returns it. Returns nullptr if the
  // connection no longer exists.
  Connection* Schedule(std::uint64_t id);

  service::Service& service_;
  const std::unique_ptr<net::Poller> poller_;
  const Submit submit_;
  const Submit complete_;
  std::vector<std::unique_ptr<net::Listener>> listeners_;
  AcceptHandler on_accept_;
  std::vector<std::unique_ptr<net::Stream>> streams_of_shutdown_;
  bool outlives_clients_ = false;
  bool accepts_paused_ = false;  // True from an accept error until the next periodic check (Sweep).

  LoopState loop_{service_};
  Gathering gathering_{service_.settings};
  std::unordered_map<std::uint64_t, Connection> connections_;
  std::vector<Connection*> scheduled_;
  ReadBatch reads_{service_, loop_};
  std::vector<std::uint64_t> for_next_iteration_;
  // True if a connection in for_next_iteration_ can run without waiting for a read barrier.
  bool has_work_ = false;
  std::uint64_t sweep_at_ = 0;
  // The times and IDs of the connections that have a deadline before the next sweep. An entry is
  // outdated if its time differs from Connection::checked_at.
  using Deadline = std::pair<std::uint64_t, std::uint64_t>;
  std::priority_queue<Deadline, std::vector<Deadline>, std::greater<>> deadlines_;
  std::function<std::uint64_t(std::uint64_t)> timer_;
  std::uint64_t timer_at_ = service::kForever;
  Inbox taken_inbox_;
  std::deque<std::shared_ptr<service::Broadcast>> broadcasts_;
  // next_delivery_ and next_subscriber_ record how far the delivery of broadcasts_.front() has
  // progressed.
  std::size_t next_delivery_ = 0;
  std::size_t next_subscriber_ = 0;

  std::atomic<std::uint64_t> stop_delay_{service::kSecond};
  Mutex mu_;
  Inbox inbox_ GUARDED_BY(mu_);
  std::function<void()> observer_task_ GUARDED_BY(mu_);
  // True while the reactor sleeps and no other thread has woken it yet.
  bool asleep_ GUARDED_BY(mu_) = false;
};

}  // namespace beachdb::server
