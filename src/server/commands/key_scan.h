// The base class for commands that iterate over many keys. A scan reads from one snapshot, and runs
// in time slices so that other clients are served in between. It closes its iterator after each
// slice, so a suspended scan keeps no values in memory.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "service/call.h"

namespace beachdb::service {

class KeyScan : public Task {
 public:
  Result<bool> Run(Call& call) final {
    for (; next_range_ < ranges_.size(); ++next_range_) {
      KeyRange& rest = ranges_[next_range_];
      KeyIterator keys(db(), snapshot(), database_, rest, order_, call.work());
      // Visit at least one key before yielding to other connections. Otherwise the scan would never
      // advance if the initial seek always used up its time slice.
      for (bool first = true; keys.Valid() && !call.reply_unwanted(); keys.Next(), first = false) {
        ASSIGN_OR_RETURN(const Step step,
                         !first && call.ShouldYield() ? Step::kYield : Visit(call, keys));
        if (step == Step::kStop) return End(call, keys.key());
        if (step == Step::kNext) continue;
        if (order_ == ScanOrder::kForward) {
          rest.from = keys.key();
        } else {
          rest.to = std::string(keys.key()) + '\0';
        }
        return false;
      }
      if (!keys.status().ok()) {
        RETURN_IF_ERROR(OnReadError(call, keys.status()));
        return true;
      }
    }
    return End(call, std::nullopt);
  }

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
          const Snapshot* shared_snapshot = nullptr)
      : db_(std::move(db)),
        shared_snapshot_(shared_snapshot),
        database_(database),
        ranges_(std::move(ranges)),
        order_(order) {
    if (shared_snapshot == nullptr) own_snapshot_ = db_->GetSnapshot();
  }

  virtual Result<Step> Visit(Call& call, const KeyIterator& at) = 0;
  // Completes the reply. `next` is the key at which Visit stopped the scan, or nullopt if the scan
  // reached the end.
  virtual Status Finish(Call& call, std::optional<std::string_view> next) = 0;
  virtual Status OnReadError(Call& /*call*/, const Status& error) { return error; }

  const Db& db() const { return *db_; }

 private:
  const Snapshot& snapshot() const {
    return shared_snapshot_ != nullptr ? *shared_snapshot_ : *own_snapshot_;
  }
  Result<bool> End(Call& call, std::optional<std::string_view> next) {
    RETURN_IF_ERROR(Finish(call, next));
    return true;
  }

  const std::shared_ptr<Db> db_;
  const Snapshot* const shared_snapshot_;
  std::optional<Snapshot> own_snapshot_;
  const int database_;
  std::vector<KeyRange> ranges_;
  const ScanOrder order_;
  std::size_t next_range_ = 0;
};

}  // namespace beachdb::service
