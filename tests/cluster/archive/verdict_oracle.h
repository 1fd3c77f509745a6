// Compares everything that the servers and the tools say about an archive with real restores.
// Each write adds a key of its own, so a restored state is a set of writes. Check requires:
//
//   1. While the latest state lacks a write, a leader reports a lag. So does every node that has
//      had time to apply the write, and its lag is at least the write's age.
//   2. `verify` passes only if the latest state has every write that a segment holds.
//   3. A restore to a time or a position gives exactly the writes up to there, or fails. It may
//      lack only writes that the latest state lacks too.
//   4. A time in a range of `backup list` can be restored, unless `verify` names it or it has
//      occurred twice. A time in the range of a node's status is also complete.
//
// Settle adds that the archive recovers, and that it has counted a gap if a time is lost.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "archive/restore/verify.h"
#include "tests/cluster/archive/archive_sim.h"

namespace beachdb::cluster_test {

class VerdictOracle : public ArchiveSim {
 public:
  enum class Loss : std::uint8_t { kNone, kExpected };

  explicit VerdictOracle(std::uint64_t seed) : ArchiveSim(seed) {}

  // Gives all nodes a key file. REQUIRES: no node has been added.
  void Encrypt();
  // Writes a new key in each quarter of the slots.
  void WriteKeys();
  // Notes a time between two writes, which the checks restore until the next Settle.
  void Mark();
  void Check();
  // Waits until no node reports a lag or a problem, and checks the archive.
  void Settle(Loss loss);
  // Crashes a node and starts it again, but keeps its count of gaps.
  void CrashAndStart(int i);
  void SetClocks(std::int64_t error_ms);
  std::uint64_t CountGaps();

  // The hash tags of the four quarters, in the order of their slots.
  static constexpr const char* kTags[] = {"{3}", "{c}", "{d}", "{a}"};
  // No server reads its objects again at once, so its status cannot show new damage.
  bool has_new_damage = false;
  bool has_any_damage = false;
  EventCounts outcomes;

 private:
  using Writes = std::set<std::size_t>;  // indexes into `writes_`
  struct Write {
    std::string key;
    std::uint64_t acked_ms = 0;  // see NowMs
  };
  struct Moment {
    std::uint64_t time_ms = 0;
    std::size_t writes = 0;
    std::uint64_t timeline = 0;
  };
  struct Evidence;

  archive::RestoreOptions OptionsOfChecker();
  Result<Writes> Restore(Evidence& seen, const archive::RestoreRequest& request);
  void FindWritesInSegments(Evidence& seen) const;
  void CheckLags(const Evidence& seen);
  void CheckTime(Evidence& seen, const Moment& moment);
  void CheckPosition(Evidence& seen, std::size_t write);

  SimMachine checker_{world, lan};
  std::vector<Write> writes_;
  std::vector<Moment> marks_;
  // A lag need not count the time before a restart or a step of the clocks.
  std::uint64_t steady_since_ms_ = 0;
  bool clocks_have_stepped_ = false;
  bool has_lost_time_ = false;  // at the latest check
  std::size_t verify_problems_ = 0;
  std::uint64_t gaps_of_ended_processes_ = 0;
  std::uint64_t settled_gaps_ = 0;
};

}  // namespace beachdb::cluster_test
