// Supports hand-written power-cut scenarios. A test runs a short sequence of operations on a
// simulated disk and records what must be durable. CutStory then simulates a power cut at every
// disk event, with every policy in kCutPolicies.
//
// If the test makes a sync fail, the affected pages remain readable but no later sync writes them
// to the disk.
//
// The class is not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "beachdb/db.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"

namespace beachdb {

// Returns options for a small database that logs nothing.
Options StoryOptions(SimWorld& world);

class CutStory {
 public:
  CutStory();

  SimDisk& disk() { return disk_; }
  FaultFileSystem& faults() { return faults_; }

  // Writes `key`, and records that it must survive any later power cut.
  void Put(Db& db, const std::string& key);
  // Records that `keys`, which the test wrote itself, must survive any later power cut.
  void Synced(const std::vector<std::string>& keys);
  // Like Synced, but also records that `keys` were written atomically. After any power cut, either
  // all or none of them must exist.
  void Wrote(const std::vector<std::string>& keys);
  // Records that the file at `path` must exist after any later power cut.
  void Made(const std::string& path) { made_[path] = disk_.Mark(); }
  void Fail(const std::string& what) {
    if (failure_.empty()) failure_ = "the story itself: " + what;
  }
  void Expect(const Status& status, const std::string& what) {
    if (!status.ok()) Fail(what + ": " + status.ToString());
  }

  // Checks every possible power cut. Returns a description of the first violation, or an empty
  // string if there is none.
  std::string CutEverywhere();

 private:
  std::string Judge(const DiskImage& image, std::uint64_t event, const CutPolicy& policy) const;

  SimDisk disk_;
  FaultFileSystem faults_;
  // maps a key to the time of its acknowledgement
  std::map<std::string, std::uint64_t> acknowledged_;
  std::vector<std::vector<std::string>> together_;
  std::map<std::string, std::uint64_t> made_;  // maps a path to the time when it became durable
  std::string failure_;
};

}  // namespace beachdb
