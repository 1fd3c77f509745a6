// Publishes numbered messages, one at a time, to a subscriber on each node.
//
//   subscriber_misses   A subscriber gets every message that is published after it has subscribed,
//                       in order and within five seconds, or it is disconnected.
//   subscriber_gets_old A subscriber gets no message twice, and none that was acknowledged a second
//                       before it subscribed.
#include <cstddef>
#include <set>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "tests/cluster/simulated/oracle.h"

namespace beachdb::cluster_test {
namespace {

class SubscriberOracle final : public Oracle {
 public:
  explicit SubscriberOracle(const RunContext& run) : Oracle(run), publisher_(run) {
    Repeat(250, [this] { Publish(); });
    RepeatOnEachNode(200, [this](int i) { Listen(i); });
  }

 private:
  static constexpr std::uint64_t kAgeMsMax = 1000;

  // Only a shard channel belongs to the shard of its tag. Its commands and messages start with "s".
  std::string_view kind() const { return tag.empty() ? "" : "s"; }

  void Publish() {
    const std::size_t number = acknowledged_ms_.size();
    acknowledged_ms_.emplace_back();
    if (!IsFailedReply(publisher_.Ask(fmt::format("{}publish {}news {}", kind(), tag, number))))
      acknowledged_ms_[number] = NowMs();
  }

  void Listen(int i) {
    const std::string prefix = fmt::format(R"(["{}message" "{}news" ")", kind(), tag);
    const std::uint64_t called_ms = NowMs();
    RespClient client = cluster.Connect(i, 500 * kMillisecond);
    if (IsFailedReply(client.Ask(fmt::format("{}subscribe {}news", kind(), tag)))) return;
    const std::string subject =
        fmt::format("the subscriber that connected to node {} at {} ms", i, called_ms);
    std::set<std::size_t> received;
    for (std::size_t due = acknowledged_ms_.size(); !stopping();) {
      const std::string reply = client.Read();
      if (reply == RespClient::kClosed || !truth.HasRunSince(i, called_ms)) return;
      // Only an acknowledged message is due, and the outcome of the latest one may still be open.
      while (due + 1 < acknowledged_ms_.size() && !acknowledged_ms_[due]) ++due;
      if (!reply.starts_with(prefix)) {
        if (due == acknowledged_ms_.size() || !acknowledged_ms_[due] ||
            !HasWaitedTooLong(i, *acknowledged_ms_[due]))
          continue;
        return truth.Report("subscriber_misses",
                            fmt::format("{} is still connected, but lacks message {} of {} ms",
                                        subject, due, *acknowledged_ms_[due]));
      }
      ++counts["messages"];
      const std::size_t number = std::stoul(reply.substr(prefix.size()));
      if (!received.insert(number).second)
        truth.Report("subscriber_gets_old",
                     fmt::format("{} got message {} twice", subject, number));
      if (const auto at_ms = acknowledged_ms_.at(number); at_ms && *at_ms + kAgeMsMax < called_ms) {
        truth.Report("subscriber_gets_old",
                     fmt::format("{} got message {} of {} ms", subject, number, *at_ms));
      }
      if (number > due) {
        return truth.Report("subscriber_misses",
                            fmt::format("{} got message {}, but not {}", subject, number, due));
      }
      if (number == due) ++due;
      if (random.OneIn(60)) return;
    }
  }

  RoamingClient publisher_;
  std::vector<std::optional<std::uint64_t>> acknowledged_ms_;  // by message
};

}  // namespace

std::unique_ptr<Oracle> StartSubscriberOracle(const RunContext& run) {
  return std::make_unique<SubscriberOracle>(run);
}

}  // namespace beachdb::cluster_test
