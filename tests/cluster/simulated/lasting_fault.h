// The one lasting fault of a run. This class injects it, writes a backlog while it is in force,
// repairs it, and keeps the ground truth up to date. It must outlive the nodes' processes.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/cluster/simulated/oracle.h"

namespace beachdb::cluster_test {

class LastingFault : private RunContext {
 public:
  enum class Kind : std::uint8_t {
    kSlowDisk,
    kHungLog,
    kHungEngine,
    kFullDisk,
    kSmallDisks,  // Only the disk of the "sick" node has room, and the clients fill the others.
    kDamagedTable,
    kCutOff,
    kOneWay,      // The node can only send, or only receive.
    kBrokenLink,  // The node reaches only one of the others.
    kThinLink,
    kThinNetwork,   // All links have a limited bandwidth.
    kLateMessages,  // The messages to the node are late in some periods.
    kWrongClock,
    kJumpingClock,
  };
  static constexpr std::uint64_t kKinds = static_cast<std::uint64_t>(Kind::kJumpingClock) + 1;
  static const char* NameOf(Kind kind);

  LastingFault(const RunContext& run, Kind kind) : RunContext(run), kind_(kind) {}

  // Gives the machines unequal disks and links. REQUIRES: the nodes have not started yet.
  void PrepareMachines();
  void Begin(int sick);
  void WriteBacklog();
  // Repairs the fault as an operator would. This may leave the sick node stopped.
  void End();
  // Declares all nodes fit again.
  void NoteRecovery();

  // Returns whether the fault survives a restart of node `i`, and lets that node stop.
  bool AllowsRestartOf(int i) const;
  // Returns whether the cluster's time may still differ from the wall clocks after End.
  bool affects_clocks() const { return kind_ == Kind::kWrongClock || kind_ == Kind::kJumpingClock; }

 private:
  // Injects the fault, and returns its parameters as text.
  std::string Inject();
  void HangEngine();
  std::string DamageTable();
  std::string LimitBandwidth();
  std::string SetRandomClock();
  void ShapeLink(int from, int to, const SimLan::LinkShape& shape);
  void ShapeAllLinks(const SimLan::LinkShape& shape);
  // Calls `change` every few seconds until the fault ends.
  void KeepChanging(std::function<void()> change);
  // Sends the commands to a fit node, and returns the result of AskUntilFailure.
  std::string AskFitNode(const std::string& lines);
  void FillSmallDisks();
  void WriteOneLargeValue();
  int Other(int nth) const { return (sick_ + nth) % cluster.size(); }
  std::vector<int> Others() const;  // returns all nodes but the sick one

  const Kind kind_;
  int sick_ = 0;
  SimLan::LinkShape usual_link_;
  bool began_with_cluster_ = false;
  bool has_ended_ = false;
  std::unique_ptr<net::Thread> changer_;
};

}  // namespace beachdb::cluster_test
