// The writes of one key after an interval, in a short form that a scratch database holds. It tells
// a client's writes from expiry and upkeep, which depends on the record that each write has met.
//
// Thread safety: none.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace beachdb::history {

// What a trace needs to know about the record at its start.
struct TracedRecord {
  std::uint64_t ends_ms = 0;  // see EndOfLife in effect.h
  std::int64_t lead_ms = 0;   // how far the clock of that time is ahead of the times of the writes
};

class WriteTrace {
 public:
  struct Event {
    enum class Kind : std::uint8_t {
      kWrite,        // A client has written or deleted the key.
      kUpkeep,       // This put is no client's change, provided that the key was live.
      kCleanup,      // This delete is no client's change, unless the key was live.
      kRecovery,     // A recovery has written or deleted the key.
      kReplacement,  // The reader has decided to replace the key. The time holds the lead.
    };

    Kind kind = Kind::kWrite;
    std::uint64_t time_ms = 0;
    std::uint64_t ends_ms = 0;  // of the record that the event leaves
  };

  struct Verdict {
    std::optional<std::uint64_t> written_ms = {};  // the time of a client's write
    bool is_range_deleted = false;                 // That write was a flush or a range delete.
    bool was_recovered = false;  // The key has a value from a recovery, unless that has expired.
  };

  // A client has written the key between the decision to replace it and the recovery's write.
  struct Race {
    bool has_removed = false;       // The recovery has deleted the key.
    bool is_written_again = false;  // A further write follows that of the recovery.
  };

  explicit WriteTrace(std::string bytes) : bytes_(std::move(bytes)) {}

  const std::string& bytes() const { return bytes_; }
  // Returns false if the event changes no answer, and is therefore left out.
  bool Add(const Event& event);
  // Replaces the events so far by the record that they leave, unless that has been done before.
  // Judge then ignores its argument. REQUIRES: no client has made one of those events.
  bool AddReplacement(TracedRecord start);

  Verdict Judge(TracedRecord start) const;
  std::optional<Race> FindRace() const;

 private:
  std::vector<Event> Events() const;

  std::string bytes_;
};

}  // namespace beachdb::history
