#include "server_base/clock_records.h"

#include <algorithm>
#include <cstdlib>
#include <string>

#include "base/check.h"
#include "base/coding.h"
#include "base/try.h"
#include "kv/batch_format.h"

namespace beachdb {
namespace {

constexpr std::string_view kClockJumpPrefix =
    "\xff\xff"
    "cjump";
constexpr std::int64_t kClockLeadMsMin = 1000;
constexpr std::int64_t kClockLeadMsMax = std::int64_t{1} << 48;  // about 9,000 years
// The expiry clock needs at least 25 seconds to correct itself by this much.
constexpr std::int64_t kStoredLeadErrorMsMax = 250;
// A jump is observed at most this long after it has happened.
constexpr std::uint64_t kJumpAgeMsMax = 1000;
constexpr std::uint64_t kForwardJumpMsMin = 1000;

}  // namespace

Result<std::int64_t> DecodeClockLead(std::optional<std::string_view> value) {
  if (!value) return std::int64_t{0};
  if (value->size() == sizeof(std::int64_t)) {
    const auto lead_ms = static_cast<std::int64_t>(LoadFixed64(value->data()));
    if (-kClockLeadMsMax <= lead_ms && lead_ms <= kClockLeadMsMax) return lead_ms;
  }
  return Error(Code::kCorruption, "the stored lead of the expiry clock is malformed");
}

Result<std::int64_t> ReadClockLead(const Db& db) {
  ASSIGN_OR_RETURN(const std::optional<std::string> value, db.Get(kClockLeadKey));
  return DecodeClockLead(value);
}

std::optional<ClockJump> JumpOfBatch(std::string_view batch) {
  constexpr std::size_t kRecordsBytesMax = 256;  // Such a batch holds no writes of clients.
  if (batch.size() > kRecordsBytesMax || !ValidateBatch(batch).ok()) return std::nullopt;
  BatchOp first{};
  if (!BatchReader(batch).Next(first) || first.kind != Kind::kDelete ||
      first.key.size() != kClockJumpPrefix.size() + 16 || !first.key.starts_with(kClockJumpPrefix))
    return std::nullopt;
  const char* const times = first.key.data() + kClockJumpPrefix.size();
  return ClockJump{LoadFixed64(times), LoadFixed64(times + 8)};
}

ClockRecorder::ClockRecorder(const Db& db, const Logger& logger) {
  const Result<std::int64_t> stored = ReadClockLead(db);
  if (stored.ok()) {
    lead_ms_ = stored_lead_ms_ = *stored;
  } else {
    logger.Warning("cannot read the lead of the expiry clock: " + stored.error().message());
  }
}

void ClockRecorder::ContinueAfterTime(std::uint64_t time_ms) {
  const std::int64_t earliest_ms =
      static_cast<std::int64_t>(time_ms) - stored_lead_ms_ - kClockLeadMsMin;
  date_ms_ = static_cast<std::uint64_t>(std::max<std::int64_t>(earliest_ms, 0));
}

std::optional<ClockJump> ClockRecorder::JumpTo(const Reading& reading) const {
  const std::uint64_t now_ms = reading.date_ms;
  if (!latest_) {
    if (now_ms + kClockJitterMs < date_ms_) return ClockJump{date_ms_, now_ms};
    return std::nullopt;
  }
  // A thread may stop between two clock readings, so only bounds of the elapsed time are known.
  const std::uint64_t least_ms = reading.before_ms - latest_->after_ms;
  const std::uint64_t most_ms = reading.after_ms - latest_->before_ms;
  if (now_ms + kClockJitterMs < date_ms_ + least_ms)
    return ClockJump{date_ms_ + most_ms, now_ms - std::min({most_ms, kJumpAgeMsMax, now_ms})};
  if (now_ms >= date_ms_ + most_ms + kForwardJumpMsMin)
    return ClockJump{date_ms_ + most_ms, now_ms};
  return std::nullopt;
}

void ClockRecorder::Observe(const Reading& reading) {
  if (const std::optional<ClockJump> jump = JumpTo(reading))
    jump_ = ClockJump{jump_.value_or(*jump).from_ms, jump->to_ms};
  latest_ = reading;
  date_ms_ = reading.date_ms;
  lead_ms_ = std::clamp(reading.lead_ms, -kClockLeadMsMax, kClockLeadMsMax);
  // The limit is lower once a lead is stored, so that a lead near it does not come and go.
  if (std::abs(lead_ms_) < kClockLeadMsMin - (stored_lead_ms_ != 0 ? kStoredLeadErrorMsMax : 0))
    lead_ms_ = 0;
}

bool ClockRecorder::is_due() const {
  return jump_ || std::abs(lead_ms_ - stored_lead_ms_) > kStoredLeadErrorMsMax;
}

void ClockRecorder::AddTo(WriteBatch& batch) const {
  if (jump_) {
    std::string key(kClockJumpPrefix);
    PutFixed64(key, jump_->from_ms);
    PutFixed64(key, jump_->to_ms);
    const Status added = batch.Delete(key);
    CHECK(added.ok());
  }
  std::string lead;
  PutFixed64(lead, static_cast<std::uint64_t>(lead_ms_));
  const Status added = lead_ms_ != 0 ? batch.Put(kClockLeadKey, lead) : batch.Delete(kClockLeadKey);
  CHECK(added.ok());
}

void ClockRecorder::NoteWritten() {
  jump_.reset();
  stored_lead_ms_ = lead_ms_;
}

}  // namespace beachdb
