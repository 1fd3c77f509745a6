#include "tests/cluster/simulated/oracle.h"

#include <algorithm>
#include <utility>

namespace beachdb::cluster_test {

bool IsFailedReply(const std::string& reply) {
  return reply.starts_with('-') || reply == RespClient::kClosed || reply == RespClient::kSilent;
}

std::string AskUntilFailure(RespClient& client, const std::string& lines) {
  std::string reply = client.Send(lines).Read();
  for (auto left = std::count(lines.begin(), lines.end(), '\n'); left > 0 && !IsFailedReply(reply);
       --left)
    reply = client.Read();
  return reply;
}

std::string RoamingClient::Ask(const std::string& lines) {
  if (!client_ || run_.random.OneIn(20)) {
    node_ = (node_ + 1) % run_.cluster.size();
    if (!run_.cluster.IsRunning(node_)) node_ = (node_ + 1) % run_.cluster.size();
    client_.emplace(run_.cluster.Connect(node_, kSecond));
  }
  std::string reply = AskUntilFailure(*client_, lines);
  if (IsFailedReply(reply)) client_.reset();
  return reply;
}

bool Oracle::HasWaitedTooLong(int i, std::uint64_t since_ms) const {
  // A sharded node that is cut off gives up its links after three seconds, and its clients after
  // three more.
  const std::uint64_t extra_ms = !tag.empty() && truth.unfit_node == i ? 1500 : 0;
  return truth.lagging_node != i && truth.IsOverdue(since_ms, extra_ms);
}

void Oracle::Repeat(std::uint64_t pause_ms, std::function<void()> step) {
  threads_.push_back(cluster.Spawn([this, pause_ms, run_step = std::move(step)] {
    for (; !stopping_; cluster.Pass(Between(pause_ms / 2, pause_ms * 3 / 2))) {
      cluster.AwaitEndOfIdlePeriod();
      run_step();
    }
  }));
}

void Oracle::RepeatOnEachNode(std::uint64_t pause_ms, const std::function<void(int)>& step) {
  for (int i = 0; i < cluster.size(); ++i) {
    if (!client_nodes.empty() && std::ranges::count(client_nodes, i) == 0) continue;
    Repeat(pause_ms, [this, i, step] {
      // The pause is short, so that the client meets a restarted node before it has caught up.
      while (!cluster.IsRunning(i) && !stopping_) cluster.Pass(20);
      if (!stopping_) step(i);
    });
  }
}

}  // namespace beachdb::cluster_test
