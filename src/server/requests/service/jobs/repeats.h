// Decides which commands a client may send a second time without harm.
//
// A client such as redis-py sends its whole pipeline again after LOADING or a closed connection, so
// the server may give these signals only if no applied write would then be repeated.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "service/time_units.h"

namespace beachdb::service {

class Pipeline;

// The next three functions judge the pipeline's command `index`, which may be a transaction.
//
// Returns whether it has the lists that Celery keeps for the priorities of a queue.
bool NamesPriorityLists(const Pipeline& pipeline, std::size_t index);
// Returns whether it has a key or a channel of Celery, RQ or Resque.
bool NamesJobLibrary(const Pipeline& pipeline, std::size_t index);
// Returns whether it is safe to repeat after it was applied, whatever its reply was. That holds for
// reads, and for the records that those libraries keep about their jobs and workers.
bool IsSafeToRepeat(const Pipeline& pipeline, std::size_t index);

// Tracks whether a connection's present pipeline may contain a write that is not safe to repeat.
// TCP splits a pipeline anywhere, so the server cannot see where it began. A client sends it
// without pauses, however, so a write that the client has followed with enough silence is part of
// an earlier one.
//
// Thread safety: none.
class RecentWrites {
 public:
  // This time covers several retransmissions of a segment.
  static constexpr std::uint64_t kSilenceNanos = 5 * kSecond;

  void NoteUnsafeWrite() { silence_left_nanos_ = kSilenceNanos; }
  // Notes a time in which the client had all its replies, and had begun no further request.
  void NoteSilence(std::uint64_t nanos) {
    silence_left_nanos_ -= std::min(silence_left_nanos_, nanos);
  }
  bool are_safe_to_repeat() const { return silence_left_nanos_ == 0; }

 private:
  std::uint64_t silence_left_nanos_ = 0;
};

}  // namespace beachdb::service
