// One of several machines in a SimWorld. It has its own disk, clocks and view of the network, and
// shares the world's scheduler and seed.
//
// To simulate a crash, call Kill or CutPower, destroy the program that runs on the machine, and
// call Boot. Nothing that the program does in between reaches the disk or the network.
//
// Only the threads of the world's scheduler may use a machine. It must outlive SimWorld::Run.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "base/random.h"
#include "io/environment.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "sim/sim_lan.h"
#include "sim/sim_world.h"

namespace beachdb {

class SimMachine final : public Environment, private Clock {
 public:
  SimMachine(SimWorld& world, SimLan& lan);

  FileSystem& file_system() override { return faults(); }
  Clock& clock() override { return *this; }
  Result<std::unique_ptr<Executor>> MakeExecutor(int compaction_threads) override {
    return world_.MakeExecutor(compaction_threads);
  }
  std::uint64_t Seed() override { return random_.Next(); }

  SimLan::Host& network() { return network_; }
  SimDisk& disk() { return *disk_; }
  FaultFileSystem& faults() { return *faults_; }

  // Sets how far the wall clock is ahead of the world's. The monotonic clock is not affected.
  void SetClockError(std::int64_t millis) { clock_error_ms_ = millis; }
  // Makes each sync take a random time between half of `nanos` and `nanos`.
  void SetSyncTime(std::uint64_t nanos) { sync_nanos_ = nanos; }
  // No sync completes between StallDisk and ResumeDisk.
  void StallDisk() { disk_runs_ = false; }
  void ResumeDisk() { disk_runs_ = true; }

  // Ends the process, like SIGKILL. Unsynced data stays in the page cache.
  void Kill();
  // Turns the machine off. `policy` decides what happens to the unsynced data.
  void CutPower(const CutPolicy& policy);
  bool crashed() const { return crashed_; }
  // Makes the machine usable again after a crash, and removes the faults of its disk.
  // REQUIRES: no file is open.
  void Boot();
  // Replaces the disk with an empty one. REQUIRES: no file is open.
  void ReplaceDisk();

 private:
  std::uint64_t MonotonicNanos() override { return world_.scheduler().Now() + uptime_at_start_; }
  std::uint64_t WallMicros() override {
    return world_.clock().WallMicros() + static_cast<std::uint64_t>(clock_error_ms_ * 1000);
  }
  void SleepNanos(std::uint64_t nanos) override { world_.clock().SleepNanos(nanos); }

  Status AwaitSync();
  void Crash(SimLan::HostState state);

  SimWorld& world_;
  Random random_;
  SimLan::Host& network_;
  std::unique_ptr<SimDisk> disk_;
  std::unique_ptr<FaultFileSystem> faults_;
  // The monotonic clocks of different machines have nothing in common.
  const std::uint64_t uptime_at_start_;
  std::int64_t clock_error_ms_ = 0;
  std::uint64_t sync_nanos_ = 400'000;
  bool disk_runs_ = true;
  bool crashed_ = false;
  std::optional<CutPolicy> power_cut_;  // Boot applies it to the disk.
};

}  // namespace beachdb
