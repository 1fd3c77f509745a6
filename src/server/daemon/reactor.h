// A thread that owns connections. A turn of it:
//
//   wait      for sockets, for mail from other threads, or for the next deadline
//   receive   one read of each socket that is ready
//   serve     reads that memory can answer are answered; the rest is sent away (gathering.h)
//   flush     one write of each connection that has replies
//
// Thread safety: Run is its thread; the rest may be called from any.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "daemon/connection.h"
#include "daemon/gathering.h"
#include "net/network.h"

namespace beachdb::server {

class Reactor {
 public:
  // Takes the pipelines of a turn out of the vector.
  using Submit = std::function<void(std::vector<service::PipelineRef>&)>;
  using AcceptHandler = std::function<void(const net::Listener&, std::unique_ptr<net::Stream>)>;

  Reactor(service::Service& service, std::unique_ptr<net::Poller> poller, Submit submit,
          Submit complete)
      : service_(service),
        poller_(std::move(poller)),
        submit_(std::move(submit)),
        complete_(std::move(complete)) {}

  // REQUIRES: before Run.
  Status Listen(std::vector<std::unique_ptr<net::Listener>> listeners, AcceptHandler on_accept);
  // Returns after Stop, when its last connection is gone.
  void Run();

  void Adopt(std::uint64_t id, std::unique_ptr<net::Stream> stream);
  // Takes the pipelines out of the vector.
  void OnComplete(std::vector<service::PipelineRef>& pipelines) EXCLUDES(mu_);
  // On its thread, if it still has that connection.
  void WithConnection(std::uint64_t connection, std::function<void(Connection&)> act);
  // Delivers the messages to its own connections, in slices.
  void Deliver(std::shared_ptr<service::Broadcast> broadcast);
  void Wake();
  // `then` runs on its thread, once it accepts no more connections.
  void Stop(std::function<void()> then = [] {});

 private:
  struct Inbox {
    std::vector<service::PipelineRef> pipelines;
    std::vector<std::function<void()>> tasks;
  };

  void Post(std::function<void()> task) EXCLUDES(mu_);
  std::span<const net::Poller::Ready> Wait() EXCLUDES(mu_);
  void Receive(std::span<const net::Poller::Ready> ready);
  void Accept(net::Listener& listener);
  Status WatchListeners(net::Interest interest);
  void ProcessInbox() EXCLUDES(mu_);
  void DeliverSlice();
  void Sweep();
  void ServeAndFlush();
  // Has it served in this turn; nullptr: it is gone.
  Connection* Schedule(std::uint64_t id);

  service::Service& service_;
  const std::unique_ptr<net::Poller> poller_;
  const Submit submit_;
  const Submit complete_;
  std::vector<std::unique_ptr<net::Listener>> listeners_;
  AcceptHandler on_accept_;
  bool accepts_paused_ = false;  // after an error, until the next sweep

  LoopState loop_;
  Gathering gathering_{service_.settings};
  std::unordered_map<std::uint64_t, Connection> connections_;
  std::vector<Connection*> scheduled_;
  std::vector<std::uint64_t> for_next_iteration_;
  bool has_work_ = false;  // one of those does not wait for a barrier
  std::uint64_t sweep_at_ = 0;
  Inbox taken_inbox_;
  std::deque<std::shared_ptr<service::Broadcast>> broadcasts_;
  // The position within the first broadcast.
  std::size_t next_delivery_ = 0;
  std::size_t next_subscriber_ = 0;

  Mutex mu_;
  Inbox inbox_ GUARDED_BY(mu_);
  bool asleep_ GUARDED_BY(mu_) = false;  // and nobody has woken it yet
};

}  // namespace beachdb::server
