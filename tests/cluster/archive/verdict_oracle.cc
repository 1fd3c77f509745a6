#include "tests/cluster/archive/verdict_oracle.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string_view>

#include <fmt/format.h>

#include "archive/encryption/encrypted_store.h"
#include "archive/listed_ranges.h"
#include "archive/restore/timeline_plan.h"
#include "archive/shard_logs.h"
#include "base/try.h"

namespace beachdb::cluster_test {
namespace {

// Within this time, all nodes apply a write. Its date is at least as exact.
constexpr std::uint64_t kSpreadMs = 300;

std::string KeyText() { return fmt::format("{:064x}", 0xbeac); }

bool IsKeyOfShard(const std::string& key, ShardNumber shard) {
  return cluster::SlotsOf(shard).Contains(cluster::HashSlot(key));
}

}  // namespace

// Holds the statuses and a copy of the bucket from one instant, and what the tools make of it.
struct VerdictOracle::Evidence {
  std::uint64_t now_ms = 0;
  std::vector<ArchiveStatus> statuses;
  std::vector<std::uint64_t> clocks_ms;
  SimBucket copy;
  std::unique_ptr<objects::ObjectStore> store;
  std::vector<archive::LogSurvey> logs;
  std::vector<archive::ArchiveProblem> problems;
  Writes latest;
  std::map<std::size_t, archive::ArchivePosition> positions;  // of the writes in segments
};

// ---- the workload and the faults ----------------------------------------------------------------

void VerdictOracle::Encrypt() {
  settings.archive_key_file = "/key";
  open_store = [this, open = open_store](int i) -> Result<std::unique_ptr<objects::ObjectStore>> {
    FileSystem& fs = machine(i).file_system();
    ASSIGN_OR_RETURN(const bool has_key, fs.Exists(settings.archive_key_file));
    if (!has_key) RETURN_IF_ERROR(fs.WriteFileSynced(settings.archive_key_file, KeyText()));
    return open(i);
  };
}

void VerdictOracle::WriteKeys() {
  for (const char* tag : kTags) {
    const std::string key = fmt::format("{}write:{}:", tag, writes_.size());
    WaitUntil("a write succeeds", [&] { return Ask(0, "SET " + key + " x") == "OK"; });
    writes_.push_back({key, NowMs()});
  }
}

void VerdictOracle::Mark() {
  WriteKeys();
  Pass(kSpreadMs);
  std::vector<std::uint64_t> clocks_ms(static_cast<std::size_t>(size()));
  std::ranges::generate(clocks_ms, [this, i = 0]() mutable { return WallMs(i++); });
  std::ranges::sort(clocks_ms);
  marks_.push_back({clocks_ms[clocks_ms.size() / 2], writes_.size(), ArchiveOf(0).timeline});
  Pass(kSpreadMs);
  WriteKeys();
}

void VerdictOracle::CrashAndStart(int i) {
  gaps_of_ended_processes_ += ArchiveOf(i).gaps;
  Crash(i);
  Start(i);
  Pass(3000);
  steady_since_ms_ = NowMs();
}

void VerdictOracle::SetClocks(std::int64_t error_ms) {
  for (int i = 0; i < size(); ++i) machine(i).SetClockError(error_ms);
  clocks_have_stepped_ = true;
  Pass(3000);
  steady_since_ms_ = NowMs();
}

// ---- restoring ----------------------------------------------------------------------------------

archive::RestoreOptions VerdictOracle::OptionsOfChecker() {
  archive::RestoreOptions options;
  options.database.memory_budget = 8u << 20;
  options.database.log = [](LogLevel, std::string_view) {};
  options.database.environment = &checker_;
  options.network = &checker_.network();
  return options;
}

Result<VerdictOracle::Writes> VerdictOracle::Restore(Evidence& seen,
                                                     const archive::RestoreRequest& request) {
  ASSIGN_OR_RETURN(const archive::TimelinePlan plan,
                   archive::PlanTimeline(seen.logs, request, UINT64_MAX));
  const archive::RestoreOptions options = OptionsOfChecker();
  Writes restored;
  for (const auto& [shard, one] : plan.shards) {
    checker_.ReplaceDisk();
    RETURN_IF_ERROR(archive::RestoreFromArchive(*seen.store, one, "/db", options));
    ASSIGN_OR_RETURN(const Db db, Db::OpenReadOnly("/db", options.database));
    for (std::size_t i = 0; i < writes_.size(); ++i) {
      if (!IsKeyOfShard(writes_[i].key, shard)) continue;
      ASSIGN_OR_RETURN(const std::optional<std::string> value, db.Get(writes_[i].key));
      if (value) restored.insert(i);
    }
  }
  return restored;
}

void VerdictOracle::FindWritesInSegments(Evidence& seen) const {
  constexpr std::string_view kLabel = "}write:";
  for (const std::string& name : seen.copy.Names()) {
    if (!name.ends_with(".segment")) continue;
    const auto bytes = seen.store->Read(name, objects::ObjectStore::kWholeObject);
    if (!bytes.ok()) continue;
    Result<archive::SegmentDecoder> segment = archive::SegmentDecoder::Open(**bytes);
    for (archive::BatchView batch; segment.ok() && segment->Next(batch);) {
      const std::size_t at = batch.bytes.find(kLabel);
      if (at == std::string_view::npos) continue;
      const std::size_t write = std::stoull(std::string(batch.bytes.substr(at + kLabel.size(), 8)));
      const archive::LogId log = segment->header().log;
      const ShardNumber shard = archive::ShardOfLog(log);
      // After a split, each child deletes the keys of the other one.
      if (IsKeyOfShard(writes_.at(write).key, shard))
        seen.positions.insert({write, {log.timeline, {{shard, batch.position}}}});
    }
  }
}

// ---- the properties -----------------------------------------------------------------------------

void VerdictOracle::Check() {
  Note("the oracle checks the verdicts");
  Evidence seen;
  seen.now_ms = NowMs();
  for (int i = 0; i < size(); ++i) {
    seen.statuses.push_back(ArchiveOf(i));
    seen.clocks_ms.push_back(WallMs(i));
  }
  for (const auto& [name, bytes] : bucket.Objects()) seen.copy.Put(name, bytes);
  archive::KeySource keys;
  if (!settings.archive_key_file.empty())
    keys = [] { return archive::ParseKeyFile(KeyText(), "key"); };
  seen.store = archive::WithArchiveKeys(std::make_unique<SimStore>(seen.copy, checker_), keys,
                                        checker_.clock());
  seen.logs = archive::SurveyArchive(*seen.store).value();
  seen.problems =
      archive::VerifyArchive(*seen.store, seen.logs, {.restore = OptionsOfChecker()})->problems;
  verify_problems_ = seen.problems.size();
  FindWritesInSegments(seen);
  const Result<Writes> latest = Restore(seen, {});
  if (latest.ok()) seen.latest = *latest;
  SCOPED_TRACE("the latest state: " + (latest.ok() ? "ok" : latest.error().message()));

  if (!has_new_damage) CheckLags(seen);
  const auto is_restored = [&](const auto& write) { return seen.latest.contains(write.first); };
  if (!latest.ok() || !std::ranges::all_of(seen.positions, is_restored)) {
    // Old damage fails the whole check anyway, so this is the check of `--latest`.
    const Result<archive::ArchiveCheckReport> report = archive::VerifyArchive(
        *seen.store, seen.logs, {.restore = OptionsOfChecker(), .only = archive::RestoreRequest()});
    EXPECT_TRUE(!report.ok() || !report->problems.empty()) << "property 2, with --latest";
    EXPECT_FALSE(seen.problems.empty()) << "property 2";
    ++outcomes[latest.ok() ? "incomplete_states" : "broken_states"];
  }
  has_lost_time_ = false;
  for (const Moment& moment : marks_) CheckTime(seen, moment);
  if (testing::Test::HasFailure()) Abandon();
}

void VerdictOracle::CheckLags(const Evidence& seen) {
  std::size_t write = 0;
  while (seen.latest.contains(write)) ++write;
  if (write == writes_.size()) return;
  ++outcomes["lags"];
  SCOPED_TRACE("property 1: the latest state lacks " + writes_[write].key);
  EXPECT_TRUE(std::ranges::any_of(seen.statuses, &ArchiveStatus::oldest_unarchived_ms));
  const std::uint64_t age_ms = seen.now_ms - std::max(writes_[write].acked_ms, steady_since_ms_);
  for (std::size_t i = 0; i < seen.statuses.size() && age_ms >= kSpreadMs; ++i) {
    const std::uint64_t oldest_ms = seen.statuses[i].oldest_unarchived_ms;
    EXPECT_NE(oldest_ms, 0u) << "node " << i;
    EXPECT_GE(seen.clocks_ms[i] - oldest_ms + kSpreadMs, age_ms) << "node " << i;
  }
}

void VerdictOracle::CheckTime(Evidence& seen, const Moment& moment) {
  const std::uint64_t time_ms = moment.time_ms;
  SCOPED_TRACE(fmt::format("the time {}, after {} writes", time_ms, moment.writes));
  const auto has_time = [&](const auto& span) {
    return span.from_ms <= time_ms && time_ms <= span.to_ms;
  };
  const bool is_promised = std::ranges::any_of(seen.statuses, [&](const ArchiveStatus& status) {
    return has_time(archive::TimeSpan{status.restorable_from_ms, status.restorable_to_ms});
  });
  Result<Writes> restored = Restore(seen, {.time_ms = time_ms});
  // A wrong clock makes timelines overlap, and the refusal then asks for one of them.
  if (clocks_have_stepped_ && !restored.ok() &&
      restored.error().message().starts_with("several timelines"))
    restored = Restore(seen, {.time_ms = time_ms, .timeline = moment.timeline});
  if (restored.ok()) {
    ++outcomes["times"];
    for (std::size_t i = 0; i < writes_.size(); ++i) {
      if (i < moment.writes && !is_promised && !seen.latest.contains(i)) continue;
      EXPECT_EQ(restored->contains(i), i < moment.writes) << "properties 3 and 4: write " << i;
    }
    return CheckPosition(seen, moment.writes - 1);
  }
  const std::string& refusal = restored.error().message();
  if (clocks_have_stepped_ && refusal.find("more than once") != std::string::npos) {
    ++outcomes["repeated_times"];
    return CheckPosition(seen, moment.writes - 1);
  }
  if (restored.error().code() == Code::kCorruption) {
    ++outcomes["damaged_times"];
    // Another base may replace a damaged piece, but the writes of a segment are gone.
    has_lost_time_ = has_lost_time_ || refusal.find(".segment") != std::string::npos;
    const auto names_time = [&](const auto& one) { return one.affects && has_time(*one.affects); };
    EXPECT_TRUE(std::ranges::any_of(seen.problems, names_time)) << "property 4: " << refusal;
    return;
  }
  ++outcomes["lost_times"];
  has_lost_time_ = true;
  EXPECT_FALSE(is_promised && !has_new_damage) << "property 4: " << refusal;
  for (const archive::LogSurvey& log :
       archive::SummarizeTimelines(archive::WithListedRanges(seen.logs)))
    EXPECT_TRUE(std::ranges::none_of(log.ranges, has_time)) << "property 4: " << refusal;
}

void VerdictOracle::CheckPosition(Evidence& seen, std::size_t write) {
  const auto found = seen.positions.find(write);
  if (found == seen.positions.end()) return;
  const archive::ArchivePosition& position = found->second;
  SCOPED_TRACE("property 3: the position " + archive::PositionText(position));
  const Result<Writes> restored =
      Restore(seen, {.timeline = position.timeline, .position = position});
  if (!restored.ok()) {
    EXPECT_TRUE(!seen.problems.empty()) << restored.error().message();
    return;
  }
  ++outcomes["positions"];
  Writes wanted;
  for (std::size_t i = 0; i <= write; ++i) {
    if (IsKeyOfShard(writes_[i].key, position.shards.begin()->first)) wanted.insert(i);
  }
  EXPECT_EQ(*restored, wanted);
}

std::uint64_t VerdictOracle::CountGaps() {
  std::uint64_t gaps = gaps_of_ended_processes_;
  for (int i = 0; i < size(); ++i) gaps += ArchiveOf(i).gaps;
  return gaps;
}

void VerdictOracle::Settle(Loss loss) {
  const auto is_quiet = [this] {
    Pass(100);
    for (int i = 0; i < size(); ++i) {
      const ArchiveStatus status = ArchiveOf(i);
      if (status.oldest_unarchived_ms != 0 || !status.problem.empty() || status.uploads_base)
        return false;
    }
    return true;
  };
  WaitUntil("no node reports a lag or a problem", is_quiet, 150 * kSecond);
  Check();
  EXPECT_TRUE(verify_problems_ == 0 || has_any_damage) << "verify fails without a reason";
  const std::uint64_t gaps = CountGaps() - settled_gaps_;
  settled_gaps_ += gaps;
  EXPECT_EQ(has_lost_time_, loss == Loss::kExpected);
  EXPECT_EQ(gaps > 0, has_lost_time_) << gaps << " gaps were counted";
  if (testing::Test::HasFailure()) Abandon();
  marks_.clear();
}

}  // namespace beachdb::cluster_test
