// Deletes bodies of collections during a pass over the owner records. The caller reports each owner
// record in ascending order. IDs are never used twice, so neighbours share one range delete.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "base/try.h"
#include "service/call.h"
#include "types/body_keys.h"

namespace beachdb::service {

class BodyDeleter {
 public:
  explicit BodyDeleter(Call& call) : call_(call) {}

  static Result<std::uint64_t> IdOfOwner(const types::Record& owner) {
    if (const std::optional<std::uint64_t> id = types::IdOf(owner.key)) return *id;
    return Error(Code::kCorruption, "the key of an owner record is malformed");
  }

  // Reports a body that stays.
  Status Keep() {
    return call_.records().DeleteRange(types::BodyKey(std::exchange(run_begin_, run_end_)),
                                       types::BodyKey(run_end_));
  }
  Status Delete(std::uint64_t id) {
    if (run_begin_ == run_end_) run_begin_ = id;
    run_end_ = id + 1;
    ++deleted_;
    return call_.records().Delete(types::OwnerKey(id));
  }
  // The caller must call this after the last owner record.
  Status Finish() {
    RETURN_IF_ERROR(Keep());
    call_.AfterCommit(
        [&metrics = call_.service.metrics, count = deleted_] { metrics.bodies_swept.Add(count); });
    return OkStatus();
  }

  std::uint64_t deleted() const { return deleted_; }

 private:
  Call& call_;
  std::uint64_t run_begin_ = 0;
  std::uint64_t run_end_ = 0;
  std::uint64_t deleted_ = 0;
};

}  // namespace beachdb::service
