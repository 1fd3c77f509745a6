// The HTTP/1.1 server (docs/reference/http.md). One event thread owns all connections and answers
// the health probes itself. Everything that may wait runs in a pool:
//
//   event thread -+- /health, /ready ------------------------------------------> response
//                 +- password pool, for new credentials -+- /metrics, /status -> response
//                                                        +- /v1/... -----------> response
//                                                        +- /inspector/api/... > response
//
// At the connection limit, a new connection replaces the one that has been inactive the longest. A
// connection that is waiting for a pool is never replaced. At most half of the connections may be
// waiting, so there is always one that can be.
//
// Call Start, NoteDatabaseOpen and Stop from one thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "http/http_connection.h"
#include "http/http_pool.h"
#include "http/http_site.h"
#include "net/network.h"
#include "net/tls.h"

namespace beachdb::server {

inline constexpr std::size_t kHttpTokenDigits = 32;

class HttpServer {
 public:
  HttpServer(HttpSite& site, net::Network& network)
      : site_(site), context_(site.context()), network_(network) {}
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;
  ~HttpServer() { Stop(); }

  // Begins to serve. Until NoteDatabaseOpen is called, /health answers 200 and the other paths 503.
  // To change the certificates, call TlsContext::Replace on any copy of `tls`. With a `token`,
  // every path is also served below /TOKEN, and the site learns whether a request has used that
  // prefix.
  Status Start(std::vector<std::unique_ptr<net::Listener>> listeners,
               std::optional<net::TlsContext> tls, std::string token = {});
  void NoteDatabaseOpen() { database_open_ = true; }
  // Closes all connections and waits for running requests. Call it before the database is closed.
  void Stop();

 private:
  // The following methods run on the event thread.
  void Run();
  void Accept(net::Listener& listener);
  void CloseLeastActive();
  Status WatchListeners(net::Interest interest);
  void Advance(std::uint64_t id);
  void Dispatch(std::uint64_t id, HttpConnection& connection, const HttpJobRef& job);
  bool CanQueue(const HttpJob& job) const;
  void AnswerFinishedJobs() EXCLUDES(mu_);
  void Sweep(std::uint64_t now);
  // Call this after a connection's state has changed. It updates the events that the poller waits
  // for and the time of the next check for timeouts. It destroys the connection if it has closed.
  void Settle(std::uint64_t id);

  // The following methods run on the threads of the pools.
  void CheckPassword(const HttpJobRef& job);
  void RunJob(const HttpJobRef& job);
  void Finish(const HttpJobRef& job, HttpResponse response) EXCLUDES(mu_);
  HttpPool& PoolFor(const HttpRequest& request);

  HttpSite& site_;
  const HttpContext context_;
  net::Network& network_;
  std::atomic<bool> database_open_{false};
  std::atomic<bool> stopping_{false};
  std::unique_ptr<net::Poller> poller_;
  std::optional<HttpPool> password_pool_, monitor_pool_, read_pool_, inspect_pool_;
  std::unique_ptr<net::Thread> thread_;

  // While the event thread is running, no other thread uses the following fields.
  std::vector<std::unique_ptr<net::Listener>> listeners_;
  std::optional<net::TlsContext> tls_;
  std::string token_;
  std::map<std::uint64_t, HttpConnection> connections_;
  std::uint64_t last_id_ = 0;
  std::uint64_t waiting_jobs_ = 0;
  std::uint64_t sweep_at_ = 0;
  bool accepts_paused_ = false;  // True from an accept error until the next periodic check (Sweep).

  Mutex mu_;
  std::vector<HttpJobRef> finished_ GUARDED_BY(mu_);
};

}  // namespace beachdb::server
