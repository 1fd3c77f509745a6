// Provides the Environment in which a history runs. It is simulated or real, and supports disk
// faults and crashes.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>

#include "base/random.h"
#include "sim/fault_environment.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "tests/engine/metamorphic/setup.h"

namespace beachdb::metamorphic {

class Place {
 public:
  // For Where::kReal, `real_directory` is emptied now and removed by the destructor.
  Place(const Config& config, const std::string& real_directory)
      : tasks_(static_cast<std::uint64_t>(config.tasks)), random_(config.seed) {
    if (config.world == Where::kReal) {
      root_ = real_directory;
      std::filesystem::remove_all(root_);
      real_.emplace();
      return;
    }
    disk_.emplace();
    disk_faults_.emplace(*disk_);
    sim_.emplace(*disk_faults_, config.seed,
                 config.world == Where::kInterleaved ? SimWorld::Threads::kInterleaved
                                                     : SimWorld::Threads::kInline);
  }
  ~Place() {
    if (real_) std::filesystem::remove_all(root_);
  }
  Place(const Place&) = delete;
  Place& operator=(const Place&) = delete;

  // Returns the path of a file or directory within the directory of this run.
  std::string PathOf(const std::string& name) const { return root_ + '/' + name; }
  Environment& environment() { return real_ ? static_cast<Environment&>(*real_) : *sim_; }
  FaultFileSystem& faults() { return real_ ? real_->faults() : *disk_faults_; }

  void Run(const std::function<void()>& body) { sim_ ? sim_->Run(body) : body(); }
  // Occasionally runs pending background work. The runner calls this between steps.
  void Pause() {
    if (sim_ && random_.OneIn(tasks_)) sim_->RunTasks();
    if (sim_ && ++steps_ % 64 == 0) sim_->Pause();
  }
  // Simulates a crash. It calls `end`, which destroys the databases, and discards everything that
  // `end` writes. Those writes may also return errors. With Reopen::kPower, which requires a
  // simulated disk, unsynced data may be lost as well.
  void Crash(Reopen how, const std::function<void()>& end) {
    if (real_) {
      real_->faults().Freeze();
      end();
      return real_->faults().Heal();
    }
    const std::uint64_t now = disk_->Mark();
    end();
    CutPolicy policy{DataFate::kKept, NameFate::kKept};
    if (how == Reopen::kPower) {
      constexpr auto kDataFates = static_cast<std::uint64_t>(DataFate::kReordered) + 1;
      constexpr auto kNameFates = static_cast<std::uint64_t>(NameFate::kSubset) + 1;
      policy = {static_cast<DataFate>(random_.Uniform(kDataFates)),
                static_cast<NameFate>(random_.Uniform(kNameFates))};
    }
    const DiskJournal journal = disk_->TakeJournal();
    DiskHistory history(journal);
    history.AdvanceTo(now);
    // Rebuild the disk at the same address, because the Environment refers to it.
    disk_.emplace(history.Cut(policy, random_.Next()));
  }

 private:
  const std::uint64_t tasks_;
  Random random_;
  std::string root_;
  std::optional<FaultEnvironment> real_;
  std::optional<SimDisk> disk_;
  std::optional<FaultFileSystem> disk_faults_;
  std::optional<SimWorld> sim_;
  unsigned steps_ = 0;
};

}  // namespace beachdb::metamorphic
