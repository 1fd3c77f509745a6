// Sends random commands, and notes the server's keys after each. Every answer from the archive must
// follow from those states.
#include <algorithm>
#include <array>
#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "protocol/words.h"
#include "raft_store/applied_state.h"
#include "service/keyspace.h"
#include "tests/cluster/history/history_sim.h"
#include "tests/support/campaign_seeds.h"
#include "types/snapshot_records.h"

namespace beachdb::cluster_test {
namespace {

// {0} is a hash tag, {1} and {2} are names, {3} is a small number, and {4} is a large value. The
// first letter of a name is that of the type that it usually has.
constexpr std::array kCommands = {
    "SET t{0} {3}",
    "SET {1}{0} {3} EX 9000{3}",
    "SET t{0} {4}",
    "SETRANGE t{0} 500{3} x",
    "APPEND t{0} {3}",
    "HSET h{0} f{3} {1}",
    "HSET h{0} a 1 b 2 c 3 f{3} {4}",
    "HDEL h{0} f{3} a",
    "HEXPIRE h{0} 9000{3} FIELDS 1 b",
    "RPUSH l{0} {1} {2} {3}",
    "LSET l{0} 1 {3}",
    "LMOVE l{0} l{0} LEFT RIGHT",
    "LTRIM l{0} 1 -2",
    "SADD s{0} {1} {2} {3}",
    "SPOP s{0}",
    "ZADD z{0} {3} {1} 1 {2} 2 m{3}",
    "ZPOPMIN z{0}",
    "ZUNIONSTORE z{0} 2 z{0} s{0}",
    "XADD x{0} MAXLEN 4 1-* f {3}",
    "XGROUP CREATE x{0} g 0 MKSTREAM",
    "XREADGROUP GROUP g c{3} COUNT 2 STREAMS x{0} >",
    "XACK x{0} g 1-0 1-{3}",
    "XNACK x{0} g FAIL FORCE IDS 2 1-0 1-{3}",
    "DEL {1}{0}",
    "EXPIRE {1}{0} 9000{3}",
    "PERSIST {1}{0}",
    "RENAME {1}{0} r{0}",
    "RENAME r{0} {1}{0}",
    "COPY {1}{0} r{0} REPLACE",
    "MOVE {1}{0} 1",
    "MULTI\nCOPY {1}{0} u{0}\nDEL {1}{0}\nRENAME u{0} {1}{0}\nEXEC",
    "SET \"\" {3}",
};
constexpr std::array kRangeDeletions = {"FLUSHALL", "FLUSHDB", "BEACH.DELRANGE h t"};

class HistoryModel : public HistorySim {
 public:
  explicit HistoryModel(std::uint64_t seed) : HistorySim(seed), random_(seed) {}

  void Write(int count) {
    for (int i = 0; i < count; ++i) {
      const std::string command =
          Below(40) == 0 ? RangeDeletion() : kCommands[Below(kCommands.size())];
      Ask(0, fmt::format("SELECT {}\n", Below(4) == 0 ? 1 : 0) +
                 fmt::format(fmt::runtime(command), Tag(), Name(), Name(), Below(6),
                             std::string(9000, Name())));
      const std::uint64_t time_ms = Mark();
      states_.push_back({time_ms, LiveKeys()});
    }
  }

  void Check() {
    AwaitArchived();
    const std::array<history::KeyFilter, 4> filters = {
        {{}, {0, "[hlr]*"}, {1, "*"}, {std::nullopt, "r{a}", {"z*", "z{b}", ""}}}};
    CheckInterval(0, states_.size() - 1, {});
    for (std::size_t i = 0; i < 8; ++i) {
      const std::size_t from = Below(states_.size());
      const std::size_t to = std::min(from + Below(100), states_.size() - 1);
      CheckInterval(from, to, filters[i % filters.size()]);
    }
    for (int i = 0; i < 3; ++i) CheckKey(Name() + Tag());
  }

 private:
  struct State {
    std::uint64_t time_ms = 0;
    std::map<std::string, std::string> keys;
  };
  // Maps the number of a command and a stored key to the action.
  using Actions = std::map<std::pair<std::size_t, std::string>, std::string_view>;

  std::size_t Below(std::size_t end) { return random_.Next() % end; }
  char Name() { return "thlszx"[Below(6)]; }
  std::string Tag() { return std::array{"{a}", "{b}", "{c}"}[Below(3)]; }

  // Returns a deletion of a range, which often shares a transaction with earlier or later writes.
  std::string RangeDeletion() {
    const std::string deletion = kRangeDeletions[Below(kRangeDeletions.size())];
    if (Below(3) == 0) return deletion;
    const auto writes = [&] { return Below(3) == 0 ? "" : "SET t{0} {3}\nSET r{0} {3}\n"; };
    const std::string before = writes(), after = writes();
    return "MULTI\n" + before + deletion + '\n' + after + "EXEC";
  }

  std::map<std::string, std::string> LiveKeys() {
    std::vector<std::shared_ptr<Db>> databases;
    VisitReplicas(0, [&](service::Shard& shard) {
      if (!shard.sealed) databases.push_back(shard.db.Current());
    });
    std::map<std::string, std::string> keys;
    for (const std::shared_ptr<Db>& db : databases) {
      const auto shard = cluster::ReadAppliedState(*db).value().shard;
      types::SnapshotRecords records(*db);
      Iterator at = db->NewIterator();
      for (at.SeekToFirst(); at.Valid(); at.Next()) {
        const std::string key(at.key());
        if (!service::IsClientKey(key)) continue;
        if (shard && !cluster::SlotsOf(shard->number)
                          .Contains(shard->layout.SlotOf(service::DatabaseOf(key),
                                                         service::ClientKey(key)))) {
          continue;
        }
        keys[key] = TextOfKey(records, {key, at.value(), at.expires_at_ms(), at.marked()});
      }
    }
    return keys;
  }

  Differences Expected(std::size_t from, std::size_t to, const history::KeyFilter& filter) const {
    Differences all;
    for (const auto& [key, text] : states_[from].keys) all[key].first = text;
    for (const auto& [key, text] : states_[to].keys) all[key].second = text;
    std::erase_if(all, [&](const auto& entry) {
      const auto matches = [&](const std::string& pattern) {
        return protocol::GlobMatches(pattern, service::ClientKey(entry.first));
      };
      return entry.second.first == entry.second.second ||
             (filter.database && *filter.database != service::DatabaseOf(entry.first)) ||
             !(matches(filter.pattern) || std::ranges::any_of(filter.other_patterns, matches));
    });
    return all;
  }

  std::size_t CommandAt(std::uint64_t time_ms) const {
    return static_cast<std::size_t>(
        std::ranges::lower_bound(states_, time_ms, {}, &State::time_ms) - states_.begin());
  }

  // A write of an existing key counts as a change even if it leaves the same value.
  void CheckActions(Actions found, std::size_t from, std::size_t to,
                    const history::KeyFilter& filter) const {
    Actions expected;
    for (std::size_t i = from + 1; i <= to; ++i) {
      for (const auto& [key, texts] : Expected(i - 1, i, filter)) {
        expected[{i, key}] = texts.first.empty()    ? "created"
                             : texts.second.empty() ? "deleted"
                                                    : "changed";
      }
    }
    std::erase_if(found, [&](const auto& entry) {
      return entry.second == "changed" && !expected.contains(entry.first) &&
             states_.at(entry.first.first).keys.contains(entry.first.second);
    });
    EXPECT_EQ(found, expected);
  }

  void CheckInterval(std::size_t from, std::size_t to, const history::KeyFilter& filter) {
    SCOPED_TRACE(fmt::format("commands {} to {}, pattern {}", from, to, filter.pattern));
    const history::Interval interval{states_[from].time_ms, states_[to].time_ms};
    EXPECT_EQ(Compare(interval, filter).value(), Expected(from, to, filter));
    const history::ChangeSummary summary =
        Summarize({.filter = filter, .from = interval.from, .to = interval.to, .changes_max = 9999})
            .value();
    Actions found;
    for (const history::KeyChange& change : summary.changes) {
      found[{CommandAt(change.time_ms), service::StoredKey(change.database, change.key)}] =
          history::NameOf(change.effect);
    }
    CheckActions(found, from, to, filter);
    EXPECT_EQ(summary.total.total(), found.size());
    ASSERT_EQ(summary.bounds.has_value(), !found.empty());
    if (!summary.bounds) return;
    const history::Interval printed{Parsed(archive::MomentText(summary.bounds->from)),
                                    Parsed(archive::MomentText(*summary.bounds->to))};
    EXPECT_EQ(Compare(printed, filter).value(), Expected(from, to, filter));
  }

  // Pages back through all writes of a key. The positions of a write must enclose only that write.
  void CheckKey(const std::string& key) {
    SCOPED_TRACE(key);
    Actions found;
    for (history::KeyQuery query{.key = key, .writes_max = 4};;) {
      const history::KeyHistory page = history::ReadKeyHistory(source, query).value();
      for (const history::KeyWrite& write : page.writes) {
        const std::size_t i = CommandAt(write.time_ms);
        if (i == 0 || write.action == "swept") continue;
        EXPECT_TRUE(found.emplace(std::pair(i, key), write.action).second);
        if (&write != &page.writes.back()) continue;
        EXPECT_EQ(Compare({Parsed(write.before), Parsed(write.position)}, {0, key}).value(),
                  Expected(i - 1, i, {0, key}));
      }
      if (!page.older) break;
      query.to = Parsed(*page.older);
    }
    CheckActions(found, 0, states_.size() - 1, {0, key});
  }

  static archive::Moment Parsed(const std::string& text) {
    return archive::ParseMoment(text, 0).value();
  }

  Random random_;
  std::vector<State> states_;
};

TEST(HistoryModelTest, AServerHasEveryPastState) {
  for (CampaignSeeds seeds(1); const auto next = seeds.Next();) {
    SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", *next));
    HistoryModel model(*next);
    model.Run([&] {
      model.settings.archive_base_interval = 2 * kSecond;
      model.StartServer();
      model.Write(400);
      model.Check();
    });
  }
}

TEST(HistoryModelTest, SplitsAndPurgesAreNoChanges) {
  for (CampaignSeeds seeds(2); const auto next = seeds.Next();) {
    SCOPED_TRACE(fmt::format("BEACHDB_SEED={}", *next));
    HistoryModel model(*next);
    model.Run([&] {
      // In every other run, all shards keep their inherited bases.
      if (*next % 2 == 0) model.settings.archive_base_interval = 2 * kSecond;
      model.StartMember();
      model.Write(120);
      ASSERT_THAT(model.Ask(0, "BEACH.CLUSTER SHARD 0\nBEACH.CLUSTER BALANCE OFF"),
                  testing::Not(testing::ContainsRegex("-[A-Z]")));
      model.Write(100);
      const ShardNumber shard = model.ShardingOf(0)->shards.front().number;
      ASSERT_THAT(model.Ask(0, fmt::format("BEACH.CLUSTER SPLIT {}", shard)),
                  testing::Not(StartsWith("-")));
      model.Write(100);
      model.Check();
    });
  }
}

}  // namespace
}  // namespace beachdb::cluster_test
