// Sets keys with a TTL, and compares their lifetimes with the real time:
//
//   lease_ends_early   A key that was set at time t with the TTL d exists until t + 0.99 d.
//   lease_ends_late    The key is gone soon after t + d. A failover may extend it by its duration.
//   stale_expiry       A read after READONLY hides the key about a second after that, even if the
//                      node has no leader.
#include <algorithm>
#include <cstddef>
#include <deque>
#include <map>
#include <vector>

#include <fmt/format.h>

#include "tests/cluster/simulated/oracle.h"

namespace beachdb::cluster_test {
namespace {

class LeaseOracle final : public Oracle {
 public:
  explicit LeaseOracle(const RunContext& run) : Oracle(run), client_(run) {
    Repeat(120, [this] { live_.size() < 2 || random.OneIn(12) ? SetLease() : ReadLeases(); });
    RepeatOnEachNode(400, [this](int i) { ReadStale(i); });
  }

 private:
  static constexpr std::uint64_t kRoundingMs = 2;
  static constexpr std::uint64_t kLateMsMax = 300;
  static constexpr std::uint64_t kStaleLateMsMax = 1500;
  // A new leader continues from an entry that may have reached it this much later.
  static constexpr std::uint64_t kFailoverMs = 1000;

  // A time, with the totals of the events that may extend a lease.
  struct Moment {
    std::uint64_t ms;
    std::uint64_t terms;
    std::uint64_t outage_ms;
  };
  struct Lease {
    std::uint64_t ttl_ms;
    Moment sent;
    std::uint64_t acknowledged_ms;
  };
  struct StaleReader {
    std::optional<RespClient> client;
    std::size_t next_lease = 0;
    // The leases that the node may still show, and when it first showed each on this connection. A
    // node that lags or restarts can only measure a TTL from the time at which it has the key.
    std::map<std::size_t, std::optional<Moment>> first_seen;
  };

  Moment Now() const {
    const std::uint64_t gap_ms = NowMs() - answered_ms_;
    const cluster::Slot slot = cluster::HashSlot(tag);
    return {NowMs(), cluster.terms_with_leader({slot, slot}),
            outage_ms_ + (gap_ms > 400 ? gap_ms : 0)};
  }
  void NoteAnswer() {
    outage_ms_ = Now().outage_ms;
    answered_ms_ = NowMs();
  }
  // Returns the longest time for which a lease may last, given the failovers since `from`.
  std::uint64_t LongestLifeMs(const Lease& lease, const Moment& from) const {
    const Moment now = Now();
    const std::uint64_t failovers = now.terms - from.terms;
    return lease.ttl_ms * 100 / 99 +
           (failovers == 0 ? 0 : failovers * kFailoverMs + now.outage_ms - from.outage_ms);
  }
  std::string Show(std::size_t id, int node) const {
    const Lease& lease = leases_[id];
    return fmt::format("{}lease{} of {} ms, set between {} and {} ms and read on node {},", tag, id,
                       lease.ttl_ms, lease.sent.ms, lease.acknowledged_ms, node);
  }
  // A lease's value is its ID, so that a reply to MGET names the leases that exist.
  static bool Shows(const std::string& reply, std::size_t id) {
    return reply.find(fmt::format("\"{}\"", id)) != std::string::npos;
  }

  void SetLease() {
    const std::size_t id = leases_.size();
    Lease& lease = leases_.emplace_back(Lease{Between(300, 4000), Now(), 0});
    if (client_.Ask(fmt::format("SET {0}lease{1} {1} PX {2}", tag, id, lease.ttl_ms)) != "OK")
      return ReadLeases();
    NoteAnswer();
    lease.acknowledged_ms = NowMs();
    live_.push_back(id);
    acknowledged_.push_back(id);
  }

  void ReadLeases() {
    std::string command = "MGET " + tag + "none";
    for (const std::size_t id : live_) command += fmt::format(" {}lease{}", tag, id);
    const std::uint64_t called_ms = NowMs();
    const std::string reply = client_.Ask(command);
    if (IsFailedReply(reply)) return;
    NoteAnswer();
    std::erase_if(live_, [&](std::size_t id) {
      const Lease& lease = leases_[id];
      if (Shows(reply, id)) {
        if (called_ms <= lease.acknowledged_ms + LongestLifeMs(lease, lease.sent) + kLateMsMax)
          return false;
        truth.Report("lease_ends_late", Show(id, client_.node()) + " still exists");
      } else if (NowMs() + kRoundingMs < lease.sent.ms + lease.ttl_ms * 99 / 100) {
        truth.Report("lease_ends_early", Show(id, client_.node()) + " is gone");
      }
      ++counts["leases"];
      return true;
    });
  }

  void ReadStale(int i) {
    StaleReader& reader = stale_readers_[i];
    while (reader.next_lease < acknowledged_.size())
      reader.first_seen[acknowledged_[reader.next_lease++]] = std::nullopt;
    std::string lines = "READONLY\nMGET " + tag + "none";
    for (const auto& [id, seen] : reader.first_seen) lines += fmt::format(" {}lease{}", tag, id);
    if (!reader.client) reader.client.emplace(cluster.Connect(i, kSecond));
    const std::uint64_t called_ms = NowMs();
    const std::string reply = AskUntilFailure(*reader.client, lines);
    if (IsFailedReply(reply)) {
      for (auto& [id, seen] : reader.first_seen) seen.reset();
      return reader.client.reset();
    }
    ++counts["stale_reads"];
    for (auto& [id, seen] : reader.first_seen) {
      if (!Shows(reply, id)) continue;
      if (!seen) seen = Now();
      if (called_ms > seen->ms + LongestLifeMs(leases_[id], *seen) + kStaleLateMsMax)
        truth.Report("stale_expiry", Show(id, i) + " still exists");
    }
    std::erase_if(reader.first_seen, [&](const auto& entry) {
      return !Shows(reply, entry.first) && called_ms > leases_[entry.first].acknowledged_ms + 5000;
    });
  }

  RoamingClient client_;
  std::deque<Lease> leases_;  // by ID
  std::vector<std::size_t> acknowledged_;
  std::vector<std::size_t> live_;
  std::uint64_t answered_ms_ = 0;
  std::uint64_t outage_ms_ = 0;  // the sum of the long gaps between the answers to `client_`
  std::map<int, StaleReader> stale_readers_;  // by node
};

}  // namespace

std::unique_ptr<Oracle> StartLeaseOracle(const RunContext& run) {
  return std::make_unique<LeaseOracle>(run);
}

}  // namespace beachdb::cluster_test
