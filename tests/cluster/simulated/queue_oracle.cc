// Blocks workers on all nodes. Each wait has a list of its own, so each lost element names its
// wait.
//
//   queue_loses_element   An element stays in its list if the wait ended five seconds earlier.
//   queue_worker_sleeps   A worker whose list has an element gets it, or is disconnected.
#include <deque>

#include <fmt/format.h>

#include "tests/cluster/simulated/oracle.h"

namespace beachdb::cluster_test {
namespace {

class QueueOracle final : public Oracle {
 public:
  explicit QueueOracle(const RunContext& run) : Oracle(run), producer_(run) {
    RepeatOnEachNode(1000, [this](int i) { Work(i, Between(100, 2500)); });
    // The lists of these workers stay empty for so long that a fault usually ends their waits.
    RepeatOnEachNode(2000, [this](int i) { Work(i, Between(10'000, 40'000)); });
    Repeat(200, [this] { PushForEndedWait(); });
  }

 private:
  struct EndedWait {
    std::string list;
    int node;
    std::uint64_t ended_ms;
    std::string reply;
  };

  // Waits for one element, which is pushed after `idle_ms`.
  void Work(int i, std::uint64_t idle_ms) {
    const std::string list = fmt::format("{}jobs{}", tag, ++last_list_);
    const std::uint64_t began_ms = NowMs();
    const auto is_open = [&] { return !stopping() && truth.HasRunSince(i, began_ms); };
    std::string reply = RespClient::kSilent;
    {
      RespClient worker = cluster.Connect(i, 500 * kMillisecond);
      if (!worker.connected()) return;
      worker.Send(fmt::format("BLPOP {} 0", list));
      for (const std::uint64_t until_ms = began_ms + idle_ms;
           reply == RespClient::kSilent && NowMs() < until_ms && is_open();)
        reply = worker.Read();
      if (stopping()) return;
      if (reply == RespClient::kSilent && is_open() && !random.OneIn(4))
        return ExpectDelivery(i, worker, list, is_open);
    }
    ended_.push_back({list, i, NowMs(), reply});
  }

  void ExpectDelivery(int i, RespClient& worker, const std::string& list,
                      const std::function<bool()>& is_open) {
    if (IsFailedReply(RoamingClient(*this).Ask(fmt::format("RPUSH {} job", list)))) return;
    const std::uint64_t pushed_ms = NowMs();
    std::string reply;
    while ((reply = worker.Read()) == RespClient::kSilent && is_open()) {
      if (!HasWaitedTooLong(i, pushed_ms)) continue;
      return truth.Report("queue_worker_sleeps",
                          fmt::format("a worker on node {} still waits for the element that was "
                                      "pushed to {} at {} ms",
                                      i, list, pushed_ms));
    }
    if (!IsFailedReply(reply)) ++counts["delivered_jobs"];
  }

  void PushForEndedWait() {
    if (ended_.empty() || NowMs() < ended_.front().ended_ms + GroundTruth::kReactionMsMax) return;
    const EndedWait wait = ended_.front();
    ended_.pop_front();
    if (IsFailedReply(producer_.Ask(fmt::format("RPUSH {} job", wait.list)))) return;
    cluster.Pass(50);
    ++counts["ended_waits"];
    if (producer_.Ask("LLEN " + wait.list) != "0") return;
    truth.Report(
        "queue_loses_element",
        fmt::format("an element of {} was popped for a wait on node {} that ended at {} ms: {}",
                    wait.list, wait.node, wait.ended_ms,
                    wait.reply == RespClient::kSilent ? "the client left" : wait.reply));
  }

  RoamingClient producer_;
  std::uint64_t last_list_ = 0;
  std::deque<EndedWait> ended_;
};

}  // namespace

std::unique_ptr<Oracle> StartQueueOracle(const RunContext& run) {
  return std::make_unique<QueueOracle>(run);
}

}  // namespace beachdb::cluster_test
