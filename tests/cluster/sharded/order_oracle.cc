#include "tests/cluster/sharded/order_oracle.h"

#include <cstddef>
#include <cstdint>
#include <utility>

#include <fmt/format.h>

namespace beachdb::cluster_test {
namespace {

// Each key holds the number of the latest pipeline that has written it. It only grows, even if an
// abandoned write runs late.
class OrderOracle final : public Oracle {
 public:
  OrderOracle(const RunContext& run, std::vector<std::string> tags)
      : Oracle(run), tags_(std::move(tags)), reader_(run) {
    Repeat(100, [this] { WritePair(); });
    Repeat(40, [this] { ReadPair(); });
  }

  void Finish() override {
    for (const Sighting& seen : sightings_) {
      const Pair& pair = pairs_[seen.pair];
      if (!pair.first_has_succeeded) continue;
      truth.Report("connection_order",
                   fmt::format("pipeline {} on node {} wrote {} and then {}, but a reader saw only "
                               "the second write at {} ms",
                               seen.pair, pair.node, pair.first, pair.second, seen.at_ms));
    }
  }

 private:
  struct Pair {
    std::string first;
    std::string second;
    int node;
    bool first_has_succeeded = false;
  };
  struct Sighting {
    std::size_t pair;
    std::uint64_t at_ms;
  };

  void WritePair() {
    const std::size_t number = pairs_.size();
    const Pair pair{tags_[random.Uniform(tags_.size())] + "order-first",
                    tags_[random.Uniform(tags_.size())] + "order-second", DrawNode()};
    RespClient client = cluster.Connect(pair.node, 2 * kSecond);
    if (!client.connected()) return;
    pairs_.push_back(pair);
    client.Send(
        fmt::format("ZADD {0} GT {2} n\nZADD {1} GT {2} n", pair.first, pair.second, number));
    if (IsFailedReply(client.Read())) return;
    pairs_[number].first_has_succeeded = true;
    client.Read();
  }

  void ReadPair() {
    if (pairs_.empty()) return;
    const std::size_t number = pairs_.size() - 1;
    const Pair pair = pairs_.back();
    // A later pipeline may have written the second key, so its score must be exact.
    if (reader_.Ask(fmt::format("ZCOUNT {0} {1} {1}", pair.second, number)) != "1") return;
    ++counts["ordered_pairs"];
    if (reader_.Ask(fmt::format("ZCOUNT {} {} +inf", pair.first, number)) == "0")
      sightings_.push_back({number, NowMs()});
  }

  const std::vector<std::string> tags_;
  RoamingClient reader_;
  std::vector<Pair> pairs_;          // by the number of the pipeline
  std::vector<Sighting> sightings_;  // of a second write without the first
};

}  // namespace

std::unique_ptr<Oracle> StartOrderOracle(const RunContext& run, std::vector<std::string> tags) {
  return std::make_unique<OrderOracle>(run, std::move(tags));
}

}  // namespace beachdb::cluster_test
