// The clients of the campaign. They send random commands to random nodes, and record a history.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/cluster/simulated/client_history.h"
#include "tests/cluster/simulated/sim_cluster.h"

namespace beachdb::cluster_test {

class RandomClients {
 public:
  // Starts the clients. All keys of a request start with the same one of `tags`.
  // REQUIRES: the cluster has been formed.
  RandomClients(SimCluster& cluster, std::uint64_t seed, std::vector<std::string> tags = {""});
  ~RandomClients() { Stop(); }

  void Stop();
  // Reads every key through `node`, which completes the history.
  void ReadEverything(int node);
  // Expects that the keys with a short TTL have expired, and that those with a long TTL have not.
  void ExpectCorrectExpiry(int node);

  const std::vector<ClientOperation>& history() const { return history_; }

 private:
  using Words = std::vector<std::string>;
  using Type = ClientOperation::Type;

  // One command, or one transaction.
  struct Request {
    enum class Shape : std::uint8_t {
      kPlain,       // The reply is the result.
      kTwoEqual,    // The reply is an array of two equal results.
      kFirstOfTwo,  // The reply is an array that starts with the result.
    };

    ClientOperation op;
    std::vector<Words> commands;
    Shape shape = Shape::kPlain;
  };
  struct Session {
    int node;
    RespClient client;
    bool broken = false;
  };

  void RunClient();
  void RunSubscriber();
  Session ConnectAnywhere(std::uint64_t timeout);
  void UseConnection(Session& session);
  void AppendIfUnchanged(Session& session);
  void ReadStale(Session& session);

  const std::string& DrawTag();
  Request NewRequest(Type type, const std::string& key);
  Request Read(Type type, const std::string& key);
  Request Append(const std::string& key);
  Request Set(Type type, const std::string& key, std::size_t bytes);
  Request DrawRead();
  Request DrawWrite();
  // Sends the requests as one pipeline, and adds their operations to the history.
  void Exchange(Session& session, std::vector<Request> requests);
  static void Interpret(std::string reply, Request& request);

  SimCluster& cluster_;
  Random random_;
  const std::vector<std::string> tags_;
  std::string padding_;
  const std::uint64_t pause_ms_max_;
  std::vector<ClientOperation> history_;
  std::vector<std::string> expiring_keys_;
  std::uint64_t last_id_ = 0;
  std::uint64_t time_ = 0;
  bool stopping_ = false;
  std::vector<std::unique_ptr<net::Thread>> threads_;
};

}  // namespace beachdb::cluster_test
