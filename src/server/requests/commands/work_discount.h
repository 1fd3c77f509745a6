// Lets a command that must not fail on a large backlog do a multiple of the work limit. Use it only
// for scans that keep little in memory.
#pragma once

#include <cstdint>

#include "service/call.h"
#include "service/limits/work.h"

namespace beachdb::service {

class WorkDiscount {
 public:
  // The command's first kSliceWork units count in full, so that it still becomes long work.
  WorkDiscount(Call& call, std::uint64_t divisor)
      : work_(call.work()), divisor_(divisor), counted_(work_ + kSliceWork) {}

  // Divides the work since the previous call by the divisor. Call it often during a scan.
  void Apply() {
    if (work_ > counted_) work_ = counted_ += (work_ - counted_) / divisor_;
  }

 private:
  std::uint64_t& work_;
  const std::uint64_t divisor_;
  std::uint64_t counted_;
};

}  // namespace beachdb::service
