// Decides when the sequencer polls for the next write instead of going to sleep.
//
// A client that writes alone sends its next write right after each reply. Waking the sequencer for
// that write can take a quarter of the time of a sync, especially in a virtual machine. The
// sequencer therefore polls briefly, but only while the client keeps coming back that quickly.
//
// Only the sequencer's thread may use this class. All times are in nanoseconds.
#pragma once

#include <cstddef>
#include <cstdint>

namespace beachdb::server {

class LoneWriter {
 public:
  static constexpr std::uint64_t kPollMax = 150'000;

  // Records that a turn has answered this many pipelines.
  void NoteAnswered(std::size_t pipelines, std::uint64_t now) {
    answered_at_ = now;
    alone_ = pipelines == 1;
  }
  // Records that work has arrived after the sequencer had none.
  void NoteArrival(std::uint64_t now) { quick_ = now - answered_at_ < kPollMax; }
  bool IsExpected(std::uint64_t now) const {
    return alone_ && quick_ && now - answered_at_ < kPollMax;
  }

 private:
  std::uint64_t answered_at_ = 0;
  bool alone_ = false;
  bool quick_ = false;
};

}  // namespace beachdb::server
