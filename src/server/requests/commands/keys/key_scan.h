// The base class for commands that iterate over many keys. A scan reads from one snapshot, and runs
// in time slices so that other clients are served in between. It closes its iterator after each
// slice, so a suspended scan keeps no values in memory.
//
// In a transaction or a script, the scan runs on the sequencer instead. It then sees the writes of
// the current turn, cannot pause, and fails if it exceeds the work limit.
#pragma once

#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "service/call.h"

namespace beachdb::service {

// Returns the name that the TYPE command reports for a string or a metadata record.
std::string_view TypeNameOf(const types::Record& record);

// Visits a range of client keys in the command's database, including the writes of the current
// turn. The visitor gets each key without its database prefix. REQUIRES: call.in_turn().
Status ScanInTurn(Call& call, const KeyRange& range, ScanOrder order, types::ScanValues values,
                  const types::RecordVisitor& visit);

class KeyScan : public Task {
 public:
  Result<bool> Run(Call& call) final;

 protected:
  enum class Step : std::uint8_t {
    kNext,   // Continue with the next key.
    kStop,   // End the scan. Finish receives the current key as `next`.
    kYield,  // Pause the scan. It visits the current key again when it resumes.
  };

  // If `shared_snapshot` is null, the scan takes its own snapshot. Otherwise that snapshot must
  // outlive the scan.
  // REQUIRES: the ranges are disjoint and sorted in the order of the scan.
  KeyScan(std::shared_ptr<Db> db, int database, std::vector<KeyRange> ranges, ScanOrder order,
          types::ScanValues values, const Snapshot* shared_snapshot = nullptr)
      : db_(std::move(db)),
        shared_snapshot_(shared_snapshot),
        database_(database),
        ranges_(std::move(ranges)),
        order_(order),
        values_(values) {
    if (shared_snapshot == nullptr) own_snapshot_ = db_->GetSnapshot();
  }

  // Receives a record with the key as the client knows it. It must not yield on the sequencer.
  virtual Result<Step> Visit(Call& call, const types::Record& at) = 0;
  // Is called in place of Visit for a foreign key (see service/sharded/ownership.h), except on the
  // sequencer. A scan can stop there, so that a long run of such keys does not exceed its deadline.
  virtual Step PassForeignKey(Call& /*call*/) { return Step::kNext; }
  // Completes the reply. `next` is the key at which Visit stopped the scan, or nullopt if the scan
  // reached the end.
  virtual Status Finish(Call& call, std::optional<std::string_view> next) = 0;
  virtual Status OnReadError(Call& /*call*/, const Status& error) { return error; }
  // Tells the scan that it ends without an effect, and that its command will run again.
  virtual void OnPostponed() {}

  const Db& db() const { return *db_; }
  const Snapshot& snapshot() const {
    return shared_snapshot_ != nullptr ? *shared_snapshot_ : *own_snapshot_;
  }

 private:
  Result<bool> RunInTurn(Call& call);
  Result<bool> End(Call& call, std::optional<std::string_view> next);

  const std::shared_ptr<Db> db_;
  const Snapshot* const shared_snapshot_;
  std::optional<Snapshot> own_snapshot_;
  const int database_;
  std::vector<KeyRange> ranges_;
  const ScanOrder order_;
  const types::ScanValues values_;
  std::size_t next_range_ = 0;
};

}  // namespace beachdb::service
