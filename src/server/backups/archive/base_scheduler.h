// Decides when a log gets a new base and when it is pruned, and does both. The schedule of the
// bases follows from the newest record in the store, so it survives restarts and failovers.
//
// Thread safety: not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "archive/base_ages.h"
#include "archive/base_upload.h"
#include "archive/catalog.h"
#include "archive/pruning.h"
#include "archive/retired_logs.h"
#include "archive/survey.h"
#include "archive/writer_state.h"
#include "beachdb/result.h"

namespace beachdb::archive {

class BaseScheduler {
 public:
  BaseScheduler(const WriterContext& context, LogId log);

  // Does what is due now, and reports the outcome. It sends no request if nothing is due.
  void Step();

  LogId log() const { return catalog_.log(); }

 private:
  // Takes up the requests for a complete base, or drops them if this server no longer leads.
  void TakeRequests();
  void EndRequests();
  bool IsBaseDue(const LogFacts& facts) const;
  bool IsSurveyDue(const LogFacts& facts) const;
  // Reads the bases and gaps of the log, and publishes them.
  Status Survey();
  void PublishSurvey(const LogSurvey& survey) const;
  Status KeepBases();
  // Returns whether a log without a usable base may still inherit one. When that ends, it counts
  // the gap, unless an ancestor's log records it.
  Result<bool> AwaitAncestors();
  Status MakeBase();
  // Starts a round of pruning if one is due.
  void PlanPruning();
  void Prune();
  // Continues the round, and returns whether the log of an ancestor remains.
  Result<bool> PruneLogs();

  const WriterContext& context_;
  const LogCatalog catalog_;
  BaseUpload upload_;
  BaseAges ages_;
  DescendantAges descendant_ages_;
  const std::uint64_t start_nanos_;

  std::optional<std::uint64_t> survey_nanos_;  // unset if a survey is needed
  std::uint64_t surveyed_changes_ = 0;         // LogFacts::outside_changes at the latest survey
  std::uint64_t seen_changes_ = 0;             // and at the latest step
  std::string logged_damage_;
  bool awaits_parent_ = false;               // see LogSurvey
  std::optional<std::uint64_t> loss_nanos_;  // since when a loss before this log is unrecorded
  bool has_left_ancestors_ = false;

  std::optional<std::uint64_t> request_;  // the count of the requests that the next base ends
  GrowingPause survey_backoff_;
  GrowingPause base_backoff_;
  std::uint64_t retry_nanos_ = 0;
  std::optional<std::uint64_t> failed_gap_end_;  // LogFacts::gap_end at the latest failed attempt

  bool is_pruning_ = false;  // stays true until the round is complete
  std::optional<Pruner> pruner_;
  std::uint64_t pruner_keep_ms_ = 0;
  // When the latest round ended. Before the first one, it is when this server became the writer.
  std::uint64_t round_nanos_;
  bool has_pruned_ = false;       // A round has ended since then.
  bool has_new_base_ = false;     // This server has made a base since the latest round.
  bool may_have_garbage_ = true;  // The log may have objects that no record needs.
  // The earliest time of a base that has a predecessor, which expires `archive-keep` later.
  std::optional<std::uint64_t> successor_ms_;
  std::uint64_t oldest_base_ = 0;  // the number at the latest survey
  GrowingPause prune_backoff_;
  std::uint64_t prune_retry_nanos_ = 0;
};

// Returns the step that removes the checkpoint of an earlier process, and then runs a BaseScheduler
// for each log of the archiver.
net::PoolTask::Step BaseSchedulerStep(const WriterContext& context);

}  // namespace beachdb::archive
