#include "search/aggregate/meter.h"

#include <string>

#include "base/try.h"

namespace beachdb::search::aggregate {

Status Meter::Spend(std::uint64_t units) {
  if (units > kRowWorkMax - row_work_) {
    return Error(Code::kNotSupported,
                 "ERR the steps need more than " + std::to_string(kRowWorkMax) +
                     " units of work for one row: use fewer operations, or shorter values");
  }
  row_work_ += units;
  return ChargeWork(units);
}

Status Allowance::Grow(Meter& meter, std::size_t bytes) {
  const std::size_t needed = meter.used_bytes_ + bytes;
  if (needed > meter.charged_bytes_) {
    RETURN_IF_ERROR(meter.ChargeMemory(needed - meter.charged_bytes_));
    meter.charged_bytes_ = needed;
  }
  meter.used_bytes_ = needed;
  meter_ = &meter;
  bytes_ += bytes;
  return OkStatus();
}

}  // namespace beachdb::search::aggregate
