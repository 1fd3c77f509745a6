// The records with which a database describes its two clocks. The *date* of a write comes from the
// system clock, or from those of a majority. The *expiry clock* (LogView::NowMs) judges the TTLs,
// and does not follow every jump of the dates.
//
//   \xff\xff clead              the lead of the expiry clock in milliseconds, in 8 bytes
//   \xff\xff cjump <from> <to>  never stored, but deleted at the start of a batch after a jump
//
// The numbers are little-endian. Both records are ordinary writes, so every replica, backup and
// archive has them at the right position.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/logger.h"
#include "beachdb/db.h"

namespace beachdb {

// A date may be this far before an earlier one without counting as a jump.
inline constexpr std::uint64_t kClockJitterMs = 100;

inline constexpr std::string_view kClockLeadKey =
    "\xff\xff"
    "clead";

// These functions return how far the expiry clock is ahead of the dates, to within a second. The
// result is 0 without the record, and kCorruption if it is malformed.
Result<std::int64_t> DecodeClockLead(std::optional<std::string_view> value);
Result<std::int64_t> ReadClockLead(const Db& db);

// The clock has shown times up to `from_ms`, and has then continued at `to_ms`.
struct ClockJump {
  std::uint64_t from_ms = 0;
  std::uint64_t to_ms = 0;

  friend bool operator==(ClockJump, ClockJump) = default;
};

// Returns the jump that an encoded batch records, if it has one.
std::optional<ClockJump> JumpOfBatch(std::string_view batch);

// Decides when the server that commits the writes must add a record. It is not thread-safe.
class ClockRecorder {
 public:
  struct Reading {
    std::uint64_t before_ms = 0;  // the monotonic clock before the date was read
    std::uint64_t date_ms = 0;
    std::uint64_t after_ms = 0;  // the monotonic clock after that
    std::int64_t lead_ms = 0;
  };

  ClockRecorder(const Db& db, const Logger& logger);

  // A new leader calls one of these functions before Observe, with the date of the last entry, or
  // else with its time by the expiry clock.
  void ContinueAfterDate(std::uint64_t date_ms) { date_ms_ = date_ms; }
  void ContinueAfterTime(std::uint64_t time_ms);

  // Call this for each date that is used, and otherwise within a second of any jump.
  void Observe(const Reading& reading);
  bool is_due() const;
  // Adds the records that are due to an empty batch. They stay due until NoteWritten.
  void AddTo(WriteBatch& batch) const;
  void NoteWritten();

  std::uint64_t date_ms() const { return date_ms_; }

 private:
  std::optional<ClockJump> JumpTo(const Reading& reading) const;

  std::uint64_t date_ms_ = 0;
  std::optional<Reading> latest_;
  std::optional<ClockJump> jump_;
  std::int64_t lead_ms_ = 0;
  std::int64_t stored_lead_ms_ = 0;
};

}  // namespace beachdb
