// Decides when the sequencer polls for the next write instead of going to sleep.
//
// A client that writes alone sends its next write right after each reply. Waking the sequencer for
// that write can take a quarter of the time of a sync, especially in a virtual machine. The
// sequencer therefore polls briefly, but only while the client keeps coming back that quickly.
// It stops for a while if the processors are busy, because a thread that has yielded cannot be
// woken, and may have to wait for another thread's whole time slice.
//
// Only the sequencer's thread may use this class. All times are in nanoseconds.
#pragma once

#include <cstddef>
#include <cstdint>

namespace beachdb::server {

class LoneWriter {
 public:
  static constexpr std::uint64_t kPollMax = 150'000;
  static constexpr int kTurnsAfterSlowYield = 1000;

  // Records that a turn has answered this many pipelines.
  void NoteAnswered(std::size_t pipelines, std::uint64_t now) {
    answered_at_ = now;
    alone_ = pipelines == 1;
    if (turns_without_polling_ > 0) --turns_without_polling_;
  }
  // Records how long the sequencer has waited for the processor after yielding it.
  void NoteYield(std::uint64_t nanos) {
    if (nanos > kSlowYield) turns_without_polling_ = kTurnsAfterSlowYield;
  }
  // Records that work has arrived after the sequencer had none.
  void NoteArrival(std::uint64_t now) { quick_ = now - answered_at_ < kPollMax; }
  bool IsExpected(std::uint64_t now) const {
    return alone_ && quick_ && turns_without_polling_ == 0 && now - answered_at_ < kPollMax;
  }

 private:
  static constexpr std::uint64_t kSlowYield = 500'000;

  int turns_without_polling_ = 0;
  std::uint64_t answered_at_ = 0;
  bool alone_ = false;
  bool quick_ = false;
};

}  // namespace beachdb::server
