// Adds an HTTP server to a SimServer, and provides a client for testing it.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "daemon/http_routes.h"
#include "http/http_server.h"
#include "net/blocking_stream.h"
#include "tests/server/simulated/sim_server.h"

namespace beachdb::server_test {

// A client that exchanges raw bytes, with or without TLS.
class WireClient {
 public:
  WireClient(SimServer& sim, std::uint64_t port, const net::TlsContext* tls = nullptr,
             const std::string& host = "localhost")
      : stream_(net::BlockingStream::Connect(sim.network, {host, static_cast<std::uint16_t>(port)},
                                             tls, kTimeout)),
        failure_(stream_.ok() ? OkStatus() : stream_.error()) {}

  WireClient& Send(std::string_view bytes) {
    while (!bytes.empty() && Exchange(bytes)) {
    }
    return *this;
  }
  // Returns the bytes before the next `end`, or the error that ended the connection.
  std::string ReadUntil(std::string_view end) {
    for (std::string_view nothing; received_.find(end) == std::string::npos;) {
      if (!Exchange(nothing)) return failure_.ToString();
    }
    const std::string text = received_.substr(0, received_.find(end));
    received_.erase(0, text.size() + end.size());
    return text;
  }
  // Returns "STATUS BODY" of the next HTTP response, or the error that ended the connection.
  std::string ReadResponse() {
    std::string head = ReadUntil("\r\n\r\n");
    if (!head.starts_with("HTTP/1.1 ")) return head;
    const std::size_t size = std::stoul(head.substr(head.find("Content-Length: ") + 16));
    for (std::string_view nothing; received_.size() < size;) {
      if (!Exchange(nothing)) return failure_.ToString();
    }
    return head.substr(9, 4) + std::exchange(received_, received_.substr(size)).substr(0, size);
  }
  WireClient& SendGet(const std::string& target, const std::string& fields = "") {
    return Send("GET " + target + " HTTP/1.1\r\n" + fields + "\r\n");
  }
  std::string Get(const std::string& target, const std::string& fields = "") {
    return SendGet(target, fields).ReadResponse();
  }

 private:
  static constexpr std::uint64_t kTimeout = 200 * service::kSecond;
  bool Exchange(std::string_view& bytes) {
    if (failure_.ok()) failure_ = stream_->Exchange(bytes, received_, kTimeout);
    return failure_.ok();
  }

  Result<net::BlockingStream> stream_;
  Status failure_;
  std::string received_;
};

struct SimHttp {
  explicit SimHttp(SimServer& its_sim, bool database_open = true) : sim(its_sim) {
    EXPECT_TRUE(server
                    .Start(*server::ListenOn(sim.network, sim.settings, sim.settings.http_port),
                           sim.access.tls)
                    .ok());
    if (database_open) server.NoteDatabaseOpen();
  }
  WireClient Connect(const net::TlsContext* tls = nullptr) {
    return {sim, sim.settings.http_port, tls};
  }
  std::string Get(const std::string& target, const std::string& fields = "") {
    return Connect().Get(target, fields);
  }

  SimServer& sim;
  server::ServerSite site{sim.service()};
  server::HttpServer server{site, sim.network};
};

}  // namespace beachdb::server_test
