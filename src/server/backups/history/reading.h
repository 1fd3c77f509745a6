// The state that all steps of one query share: the survey, the progress, and what has been read.
//
// Thread safety: only store() may be used by other threads. The source must outlive the object.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "archive/restore/timeline_plan.h"
#include "history/query.h"

namespace beachdb::history {

class Reading {
 public:
  explicit Reading(const Source& source);
  ~Reading();
  Reading(const Reading&) = delete;
  Reading& operator=(const Reading&) = delete;

  // Surveys the archive unless the source has a survey. Call it first.
  Status Start();

  const Source& source() const { return source_; }
  // Returns the source's store behind a counter of the downloaded bytes.
  objects::ObjectStore& store() const;
  std::uint64_t bytes() const;
  std::span<const archive::LogSurvey> logs() const { return logs_; }

  // Plans the state at a moment, or the latest one. After a position, all later plans are for the
  // timeline of that position.
  Result<archive::TimelinePlan> Plan(const std::optional<archive::Moment>& moment);

  // Reports `progress`, and returns an error if the query must end.
  Status Report();
  // Counts a small step of work, and calls Report after every few hundred.
  Status Step();
  void Warn(const std::string& warning);
  // Warns that the answer may lack writes, or returns an error if the source does not allow that.
  Status NoteIncomplete(const std::string& cause);
  // Extends the span of time that the query has covered.
  void Cover(std::uint64_t from_ms, std::uint64_t to_ms);
  Coverage coverage() const;

  Progress progress;

 private:
  class CountingStore;

  const Source& source_;
  const std::unique_ptr<CountingStore> store_;
  std::vector<archive::LogSurvey> own_logs_;
  std::span<const archive::LogSurvey> logs_;
  std::optional<std::uint64_t> timeline_;
  Coverage coverage_;
  std::uint64_t steps_ = 0;
};

}  // namespace beachdb::history
