// Appends to one value and reads it, through all nodes.
//
//   durability   The history passes the checks of client_history.h. In particular, an acknowledged
//                write is applied exactly once.
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "tests/cluster/simulated/client_history.h"
#include "tests/cluster/simulated/oracle.h"

namespace beachdb::cluster_test {
namespace {

class DurabilityOracle final : public Oracle {
 public:
  explicit DurabilityOracle(const RunContext& run) : Oracle(run), client_(run) {
    Repeat(200, [this] { Exchange(random.OneIn(3) ? Access::kRead : Access::kAppend); });
  }

  void Finish() override {
    for (int i = 0; i < cluster.size(); ++i) {
      if (Exchange(Access::kRead) != ClientOperation::Outcome::kDone) continue;
      const std::string violation = FindViolation(history_);
      if (!violation.empty()) truth.Report("durability", violation);
      return;
    }
    truth.Report("durability", "the final read has failed " + history_.back().about);
  }

 private:
  enum class Access : std::uint8_t { kRead, kAppend };

  ClientOperation::Outcome Exchange(Access access) {
    using enum ClientOperation::Outcome;
    const std::uint64_t id = history_.size() + 1;
    ClientOperation op{.type = ClientOperation::Type::kList,
                       .key = tag + "ledger",
                       .writes = access == Access::kAppend,
                       .id = id,
                       .called = 2 * id,
                       .returned = 2 * id + 1};
    const std::string reply =
        client_.Ask(op.writes ? fmt::format("APPEND {} {};", op.key, id) : "GET " + op.key);
    op.about =
        fmt::format("on node {} at {} ms: {}", client_.node(), NowMs(), reply.substr(0, 120));
    if (IsFailedReply(reply)) {
      op.outcome = IsTryAgain(reply) ? kNotApplied : kUnknown;
    } else if (op.writes) {
      ++counts["acknowledged_writes"];
      op.number = std::stoull(reply);
    } else if (reply != "nil") {
      op.text = reply.substr(1, reply.size() - 2);
    }
    return history_.emplace_back(std::move(op)).outcome;
  }

  RoamingClient client_;
  std::vector<ClientOperation> history_;
};

}  // namespace

std::unique_ptr<Oracle> StartDurabilityOracle(const RunContext& run) {
  return std::make_unique<DurabilityOracle>(run);
}

}  // namespace beachdb::cluster_test
