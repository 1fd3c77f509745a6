#include "sim/sim_machine.h"

namespace beachdb {

SimMachine::SimMachine(SimWorld& world, SimLan& lan)
    : world_(world),
      random_(world.Seed()),
      network_(lan.AddHost(*this)),
      uptime_at_start_(random_.Uniform(std::uint64_t{1} << 50)) {
  ReplaceDisk();
}

void SimMachine::ReplaceDisk() {
  disk_ = std::make_unique<SimDisk>();
  disk_->DuringSync([this] { return AwaitSync(); });
  faults_ = std::make_unique<FaultFileSystem>(*disk_);
  power_cut_.reset();
}

Status SimMachine::AwaitSync() {
  if (sync_nanos_ != 0 && !crashed_) SleepNanos(sync_nanos_ - random_.Uniform(sync_nanos_ / 2 + 1));
  if (!crashed_) world_.scheduler().WaitForFlag("a stalled disk", disk_runs_);
  return crashed_ ? Error(Code::kIoError, "the machine crashed during a sync") : OkStatus();
}

void SimMachine::Crash(SimLan::HostState state) {
  // The network goes first, because Freeze can switch threads. No peer may see a disk error.
  network_.SetState(state);
  crashed_ = true;
  ResumeDisk();
  faults_->Freeze();
}

void SimMachine::Kill() {
  if (!crashed_) Crash(SimLan::HostState::kKilled);
}

void SimMachine::CutPower(const CutPolicy& policy) {
  power_cut_ = policy;
  Crash(SimLan::HostState::kPoweredOff);
}

void SimMachine::Boot() {
  if (!crashed_) return;
  if (power_cut_) disk_->CutPower(*power_cut_, random_.Next());
  power_cut_.reset();
  faults_->Heal();
  crashed_ = false;
  network_.SetState(SimLan::HostState::kUp);
}

}  // namespace beachdb
