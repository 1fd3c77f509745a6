// Adds numbered entries to a stream, and waits for new ones on each node.
//
//   xread_returns_old   XREAD with the ID $ returns no entry that was acknowledged before the call.
#include <map>
#include <string_view>

#include <fmt/format.h>

#include "tests/cluster/simulated/oracle.h"

namespace beachdb::cluster_test {
namespace {

class StreamOracle final : public Oracle {
 public:
  explicit StreamOracle(const RunContext& run) : Oracle(run), writer_(run) {
    Repeat(300, [this] { Add(); });
    RepeatOnEachNode(20, [this](int i) { ReadNext(i); });
  }

 private:
  void Add() {
    const std::uint64_t number = ++last_number_;
    if (!IsFailedReply(
            writer_.Ask(fmt::format("XADD {}events MAXLEN 20 * number {}", tag, number))))
      acknowledged_ms_[number] = NowMs();
  }

  void ReadNext(int i) {
    constexpr std::string_view kField = R"("number" ")";
    RespClient client = cluster.Connect(i, Between(1000, 2500) * kMillisecond);
    // The call may thus queue up on the open connection of a node that is paused.
    cluster.Pass(Between(0, 1800));
    const std::uint64_t called_ms = NowMs();
    const std::string reply = client.Ask("XREAD COUNT 1 BLOCK 0 STREAMS " + tag + "events $");
    const std::size_t at = reply.find(kField);
    if (at == std::string::npos) return;
    ++counts["stream_reads"];
    const auto entry = acknowledged_ms_.find(std::stoull(reply.substr(at + kField.size())));
    if (entry == acknowledged_ms_.end() || entry->second >= called_ms) return;
    truth.Report("xread_returns_old",
                 fmt::format("a call on node {} at {} ms got entry {}, acknowledged at {} ms", i,
                             called_ms, entry->first, entry->second));
  }

  RoamingClient writer_;
  std::uint64_t last_number_ = 0;
  std::map<std::uint64_t, std::uint64_t> acknowledged_ms_;  // by entry
};

}  // namespace

std::unique_ptr<Oracle> StartStreamOracle(const RunContext& run) {
  return std::make_unique<StreamOracle>(run);
}

}  // namespace beachdb::cluster_test
