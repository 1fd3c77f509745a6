// A standalone server or a cluster of three nodes that share a simulated bucket. The site runs
// their archivers, and checks these properties whenever an archiver changes the bucket:
//
//   1. A writer changes only objects of its own timeline.
//   2. Every record of a base has its pieces and its first segment.
//   3. A source is told to release only what the segments have reached.
//   4. A gap has a cause: no working node has the next entry.
//
// CheckRestores adds the main property: a restorable time restores to exactly the model's state.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "archive/model_node_test_util.h"
#include "archive/restore/restore_plan.h"
#include "archive/survey.h"
#include "base/random.h"
#include "sim/sim_disk.h"
#include "sim/sim_lan.h"
#include "sim/sim_world.h"

namespace beachdb::archive::model {

inline constexpr StoreFaults kUsualFaults{.latency_nanos = 20'000'000, .repeat_one_in = 20};
inline constexpr const char* kOtherDatabase = "00000000-0000-4000-8000-000000000000";

using Hazards = std::map<std::string, std::uint64_t>;

enum class Shape : std::uint8_t { kServer, kCluster };
enum class Load : std::uint8_t { kIdle, kWriting };
enum class Moment : std::uint8_t { kBefore, kAfter };

// Holds a node, and the faults that are planned for it.
struct SiteNode {
  SiteNode(SimWorld& world, SimLan& lan) : node(world, lan) {}

  ModelNode node;
  StoreOutage outage = StoreOutage::kNone;
  // The node crashes at this moment of a request, after `requests_left` others.
  std::optional<Moment> crash = {};
  std::uint64_t requests_left = 0;
  bool pauses = false;  // While this is true, a request that creates a segment stands still.
  bool lacks_delete_right = false;
  std::uint64_t calm_since_nanos = 0;
};

class ModelSite {
 public:
  ModelSite(std::uint64_t seed, Shape shape);

  // Creates the nodes, runs `body` in the simulation, and ends all archivers.
  void Run(const std::function<void()>& body);

  // Adds a node with an empty database, which is not started.
  SiteNode& AddNode(const SourceIdentity& identity, CommittedLog& log);
  // Adds a standalone server with a copy of the leader's directory, which is not started.
  SiteNode& AddCopy(std::uint64_t timeline);
  void StartAll();
  // Starts a node, or restarts one that has crashed.
  void Start(SiteNode& one);
  // Crashes a node, and leaves it down.
  static void Kill(SiteNode& one);
  // Kills a node, and leaves it with an empty database.
  void Wipe(SiteNode& one);
  void Elect(SiteNode& one);
  SiteNode& leader() { return *leader_; }
  // Returns one of the two other nodes of a cluster.
  SiteNode& Follower();

  // Appends an entry to the log of `one`, and passes it to the nodes that follow that log.
  void Commit(SiteNode& one, std::vector<Operation> operations);
  void WriteAtRandom(SiteNode& one);
  // Lets time pass, and restarts the nodes that crash meanwhile. The leader writes about every two
  // seconds, if `load` says so.
  void Pass(std::uint64_t seconds, Load load = Load::kWriting);
  void Sleep(std::uint64_t nanos) { world_.clock().SleepNanos(nanos); }
  std::uint64_t Nanos() { return world_.clock().MonotonicNanos(); }
  std::uint64_t WallMs() { return leader_->node.machine.clock().WallMicros() / 1000; }

  void SetOutage(StoreOutage outage);
  static void SetOutage(SiteNode& one, StoreOutage outage);
  void SetFaults(const StoreFaults& faults);
  // Sets all clocks. The checks that rely on the order of the times pause until TrustClocks.
  void SetClockError(std::int64_t millis);
  void TrustClocks() { clocks_are_right_after_ = leader_->node.log->last(); }

  // Restores a random restorable time from the bucket, and from each copy of it that was taken in
  // the middle of the archivers' work.
  void CheckRestores();
  // Checks that the latest state of the leader's timeline has all writes.
  void CheckNothingIsMissing();
  // Returns a survey of the leader's timeline, without a request to the bucket.
  LogSurvey Survey();

  SimBucket bucket;
  std::deque<SiteNode> nodes;
  Random random;
  ArchiveSchedule schedule{kSecond, 40 * kSecond, 120 * kSecond};
  std::uint64_t buffer_entries = 300;  // the most that a node keeps for the archive
  std::uint64_t copy_one_in = 0;       // how often a change is followed by a copy of the bucket
  std::uint64_t bucket_bytes_max = 0;  // A bucket of this size is full. 0 means no limit.
  bool is_directory = false;           // see ArchiverOptions
  bool has_lost_objects = false;       // The test has removed some, so property 2 does not hold.
  Hazards hazards;

 private:
  void CreateEmptyDatabase();
  void InstallEmptyDatabase(ModelNode& node) const;
  void Replicate(ModelNode& node) const;
  bool IsCalm(const SiteNode& one) const;

  Status Before(SiteNode& one, const StoreRequest& request);
  Status After(SiteNode& one, const StoreRequest& request);
  Status CrashIfPlanned(SiteNode& one, Moment moment);
  void NoteCreation(const SiteNode& one, const std::string& name);
  void NoteDeletion(const SiteNode& one, const std::string& name);
  void CheckGap(const SiteNode& writer, const SegmentHeader& gap);
  void CheckRecords(LogId log) const;
  void CheckRelease(const ModelNode& node, Point point) const;

  void CheckRandomRestore(const Contents& objects);
  Result<Contents> Restore(SimStore& store, const RestorePlan& plan);
  void CheckState(const RestorePlan& plan, const Contents& restored);

  const Shape shape_;
  SimDisk unused_disk_;
  SimWorld world_;
  SimLan lan_{world_};
  std::optional<SimMachine> checker_;
  std::string database_;
  Contents empty_database_;
  std::deque<CommittedLog> logs_;
  SiteNode* leader_ = nullptr;
  std::uint64_t term_ = 0;

  StoreOutage outage_ = StoreOutage::kNone;
  StoreFaults faults_ = kUsualFaults;
  std::int64_t clock_error_ms_ = 0;
  std::uint64_t clocks_are_right_after_ = 0;  // a position

  std::map<std::string, const SiteNode*> creators_;
  std::set<std::string> deleted_;
  std::vector<Contents> copies_;
};

}  // namespace beachdb::archive::model
