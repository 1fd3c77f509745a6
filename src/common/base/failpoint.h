// Failpoints are named places in the engine where a test can inject a crash or an error, or skip a
// step.
//
//   CrashPoint("flush_after_publish");  // FAILPOINT: flush_after_publish
//   RETURN_IF_ERROR(ErrorPoint("sst_publish_error"));
//   RETURN_IF_ERROR(Step("manifest_append", [&] { return file_->WriteAt(end_, bytes); }));
//   RETURN_IF_ERROR(SyncStep("manifest_append_sync", [&] { return file_->Sync(); }));
//
// base/failpoint_list.h lists the names, and an unknown name does not compile. Every step whose
// order matters for recovery goes through a failpoint, in every build. While no failpoint is armed,
// each one costs a relaxed load and a branch that is not taken.
//
// Failpoints are armed with the functions below, or with an environment variable, which set-user-ID
// programs ignore. A "pass" is one execution of a failpoint.
//
//   BEACHDB_FAILPOINTS="wal_after_append=crash:3;manifest_append=error:enospc:1"
//
//   crash[:N]                    kills the process with SIGKILL on the N-th pass (default 1),
//                                before the step if the failpoint has one
//   crash_after[:N]              like crash, but kills the process after the step
//   error[:CODE[:TIMES[:AFTER]]] returns an error instead of running the step. CODE is eio
//                                (default) or enospc. The first AFTER passes succeed, and the
//                                next TIMES passes fail (default 0, which means all of them).
//   skip                         reports success without running the step (kSync only)
//   count                        written without a name; only counts the passes of all failpoints
//
// All functions are thread-safe. A pass that runs while another thread arms the failpoint may miss
// the action. An invalid specification returns kInvalidArgument with the reason.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/failpoint_list.h"
#include "beachdb/result.h"

namespace beachdb {

// Identifies a failpoint. Its name is resolved at compile time.
class Failpoint {
 public:
  consteval Failpoint(const char* name) : index_(IndexOf(name)) {}  // NOLINT(*-explicit-*)
  // Returns the failpoint at `index` of the list. REQUIRES: index < kFailpointCount.
  static constexpr Failpoint At(std::size_t index) { return Failpoint(index); }

  constexpr std::size_t index() const { return index_; }
  constexpr const FailpointInfo& info() const { return kFailpoints[index_]; }

 private:
  constexpr explicit Failpoint(std::size_t index) : index_(index) {}
  static consteval std::size_t IndexOf(std::string_view name) {
    std::size_t index = 0;
    // If the name is not in the list, this loop reads past the end of the array. In a consteval
    // function that is a compile error, so a misspelled name cannot compile.
    while (kFailpoints[index].name != name) ++index;
    return index;
  }

  std::size_t index_;
};

enum class FailpointAction : std::uint8_t { kNone, kCrash, kCrashAfter, kError, kSkip };

struct FailpointOrder {
  static constexpr std::uint64_t kAlways = UINT64_MAX;

  FailpointAction action = FailpointAction::kNone;
  Code code = Code::kIoError;  // the error code that the action kError injects
  // The number of times that the failpoint is reached without effect before it first triggers.
  std::uint64_t after = 0;
  // The maximum number of times that the failpoint triggers its action.
  std::uint64_t times = kAlways;
};

// Arms the failpoint `name`. The argument `order` specifies which action the failpoint performs
// when it is reached, and how often. Returns kInvalidArgument if the name is unknown, or if this
// kind of failpoint does not support the action.
Status ArmFailpoint(std::string_view name, const FailpointOrder& order);
// Arms the failpoints in `specification`, which has the syntax of the environment variable
// BEACHDB_FAILPOINTS. If the function returns an error, it has not armed any of the failpoints.
Status ArmFailpoints(std::string_view specification);
// Arms the failpoints that the environment variable BEACHDB_FAILPOINTS specifies. Only the first
// call in a process reads the variable, and later calls return the same result.
Status ArmFailpointsFromEnvironment();
// Disarms all failpoints, and stops the counting that CountFailpoints started.
void DisarmFailpoints();

// Resets the counters of all failpoints, and starts counting how often each failpoint is reached.
// Counting continues until DisarmFailpoints is called. Even without this call, counting is on while
// any failpoint is armed.
void CountFailpoints();
std::uint64_t FailpointPasses(Failpoint point);
// Returns how many times the failpoint has triggered its action, such as returning an error.
std::uint64_t FailpointHits(Failpoint point);

namespace failpoint_detail {
// The number of armed failpoints, plus one while CountFailpoints is in effect. Every failpoint
// checks this value first, and does nothing if the value is 0.
inline constinit std::atomic<std::uint32_t> live{0};
// Records that the failpoint `point` was reached, and returns the action that the caller must
// simulate. If the action is kCrash, this function kills the process instead of returning.
FailpointAction Pass(Failpoint point);
[[noreturn]] void Die();
Error InjectedError(Failpoint point);
}  // namespace failpoint_detail

inline bool FailpointsLive() { return failpoint_detail::live.load(std::memory_order_relaxed) != 0; }

inline void CrashPoint(Failpoint point) {
  if (FailpointsLive()) [[unlikely]]
    static_cast<void>(failpoint_detail::Pass(point));
}

inline Status ErrorPoint(Failpoint point) {
  if (FailpointsLive()) [[unlikely]] {
    if (failpoint_detail::Pass(point) == FailpointAction::kError) {
      return failpoint_detail::InjectedError(point);
    }
  }
  return OkStatus();
}

// Runs `step`, which returns a Status or a Result, and returns its result. An armed failpoint can
// return an error instead, or crash before or after the step.
template <typename Function>
auto Step(Failpoint point, Function step) -> decltype(step()) {
  if (!FailpointsLive()) [[likely]]
    return step();
  const FailpointAction action = failpoint_detail::Pass(point);
  if (action == FailpointAction::kError) return failpoint_detail::InjectedError(point);
  auto outcome = step();
  if (action == FailpointAction::kCrashAfter) failpoint_detail::Die();
  return outcome;
}

template <typename Function>
Status SyncStep(Failpoint point, Function step) {
  if (!FailpointsLive()) [[likely]]
    return step();
  const FailpointAction action = failpoint_detail::Pass(point);
  if (action == FailpointAction::kSkip) return OkStatus();
  if (action == FailpointAction::kError) return failpoint_detail::InjectedError(point);
  Status outcome = step();
  if (action == FailpointAction::kCrashAfter) failpoint_detail::Die();
  return outcome;
}

}  // namespace beachdb
