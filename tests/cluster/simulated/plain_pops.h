// The clients of queues whose elements are no jobs: JSON messages, and the opaque tokens of a
// semaphore. They check these rules:
//
//   message_lost       A client has read each message whose push was acknowledged. These clients
//                      wait for every reply, because a message is final once its reply has left.
//   message_repeated   No message is read twice, unless the test injects failures.
//   token_repeated     No token is read twice, whatever happens to the nodes and to the clients.
//
// The caller repeats Push, TakeMessage and TakeToken on threads of their own.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/cluster/simulated/oracle.h"

namespace beachdb::cluster_test {

class PlainPops : private RunContext {
 public:
  enum class Failures : std::uint8_t { kNone, kAny };

  // All keys start with `its_tag`.
  PlainPops(const RunContext& run, std::string its_tag, Failures failures);

  void Push();
  void TakeMessage();
  void TakeToken();
  // Empties the queues. REQUIRES: the cluster has no fault, and the threads have ended.
  void Finish();

 private:
  void NoteElements(const std::string& reply);

  const Failures failures_;
  SimLan::Host& token_host_;
  RoamingClient producer_;
  std::unique_ptr<RespClient> message_client_;
  std::unique_ptr<RespClient> token_client_;
  int token_node_ = 0;
  std::uint64_t last_element_ = 0;
  std::set<std::string> acknowledged_messages_;
  std::set<std::string> read_;
};

}  // namespace beachdb::cluster_test
