// Keeps a watch open on each node. Each transaction watches a key of its own.
//
//   exec_aborts   EXEC replies null only if the watched key was written.
//   exec_runs     EXEC does not run if the watched key was written.
#include <fmt/format.h>

#include "tests/cluster/simulated/oracle.h"

namespace beachdb::cluster_test {
namespace {

class WatchOracle final : public Oracle {
 public:
  explicit WatchOracle(const RunContext& run) : Oracle(run) {
    RepeatOnEachNode(200, [this](int i) { RunTransaction(i); });
  }

 private:
  void RunTransaction(int i) {
    const std::string key = fmt::format("{}watched{}", tag, ++last_key_);
    RespClient client = cluster.Connect(i, 2 * kSecond);
    if (client.Ask("WATCH " + key) != "OK") return;
    const std::string subject = fmt::format("{} was watched on node {} at {} ms", key, i, NowMs());
    cluster.Pass(Between(0, 1000));
    const bool is_written = random.OneIn(3);
    if (is_written && RoamingClient(*this).Ask(fmt::format("SET {} 1", key)) != "OK") return;
    cluster.Pass(Between(0, 1000));
    const std::string reply = AskUntilFailure(client, "MULTI\nINCR " + tag + "transactions\nEXEC");
    if (IsFailedReply(reply)) return;
    ++counts["transactions"];
    if (reply == "nil" && !is_written)
      truth.Report("exec_aborts", subject + " and never written, but EXEC replied null");
    if (reply != "nil" && is_written)
      truth.Report("exec_runs", subject + " and then written, but EXEC replied " + reply);
  }

  std::uint64_t last_key_ = 0;
};

}  // namespace

std::unique_ptr<Oracle> StartWatchOracle(const RunContext& run) {
  return std::make_unique<WatchOracle>(run);
}

}  // namespace beachdb::cluster_test
