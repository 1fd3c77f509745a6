// A whole server but for its process and its HTTP door: in the real world, or in a simulated one.
//
//   socket -> reactor -+- a read that memory answers ----------------------> reply
//                      +- a read that needs the device, a walk -> a pool --> reply
//                      +- a write -> sequencer -> commit log -> Db --------> reply
//
// Reads from the device, walks, chores and passwords have a pool each: none waits for another kind.
// A read that proves to be long moves to the pool of walks, where it runs in slices (work.h).
//
// Thread safety: Start, Stop and the destructor by one thread; the rest from any.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "daemon/reactor.h"
#include "daemon/workers.h"
#include "net/network.h"
#include "net/tls.h"
#include "service/relaxed.h"
#include "service/service.h"

namespace beachdb::server {

// What a server runs in. All of it outlives the server.
struct ServerContext {
  Environment& environment;
  net::Network& network;
  CommitLog& log;
  Logger::Sink sink;
  std::function<void()> ask_to_stop;
  std::function<service::ProcessUsage()> usage;
};

// Who may come in.
struct Access {
  std::vector<service::User> users;
  std::optional<net::TlsContext> tls;
};

// The hosts of the option bind; localhost is both of its numbers.
std::vector<std::string> HostsOf(const service::Settings& settings);
// On that port of all of them; a port 0 becomes the one that they got.
Result<std::vector<std::unique_ptr<net::Listener>>> ListenOn(net::Network& network,
                                                             const service::Settings& settings,
                                                             service::Relaxed& port);

class Server final : private service::Host {
 public:
  Server(service::Settings& settings, ServerContext context);
  ~Server() override;

  Status Start(const Access& access);
  // Open connections get the new rights of their users. A connection whose certificate is no longer
  // trusted is closed before its next command.
  void ReplaceAccess(const Access& access) EXCLUDES(mu_);
  // Not ready from now on; after drain-time it refuses new requests, answers those under way, syncs
  // and closes the database. `before_closing`: ends whoever else reads that.
  Status Stop(const std::function<void()>& before_closing = [] {});

  service::Service& service() { return service_; }

 private:
  void Deliver(const std::shared_ptr<service::Broadcast>& broadcast) override;
  void Disconnect(std::uint64_t connection) override;
  void AskToStop() override { context_.ask_to_stop(); }
  service::ProcessUsage Usage() override { return context_.usage(); }

  Status StartWorkers();
  void OnAccept(const net::Listener& listener, std::unique_ptr<net::Stream> stream) EXCLUDES(mu_);
  void Submit(std::vector<service::PipelineRef>& pipelines);
  void Complete(std::vector<service::PipelineRef>& pipelines);
  void StopThreads();
  Reactor& ReactorOf(std::uint64_t connection) { return *reactors_[connection % reactors_.size()]; }
  Workers& WorkersFor(service::Route route) { return *workers_[static_cast<std::size_t>(route)]; }

  const ServerContext context_;
  service::Service service_;
  Mutex mu_;
  std::optional<net::TlsContext> tls_ GUARDED_BY(mu_);
  std::vector<std::unique_ptr<Reactor>> reactors_;
  std::array<std::optional<Workers>, service::kRoutes - 1> workers_;  // all but kSession
  std::optional<Workers> unbounded_workers_;
  std::vector<std::unique_ptr<net::Thread>> threads_;  // of the reactors
};

}  // namespace beachdb::server
