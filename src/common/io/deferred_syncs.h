// Fills a new directory without waiting for the disk, and then syncs all its files at once.
// The order of the syncs does not matter in a directory that a crash discards.
//
// Thread safety: thread-safe.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "io/environment.h"

namespace beachdb {

// Forwards every call to another environment, except for the syncs that FillDurably defers.
class DeferringEnvironment : public Environment {
 public:
  // Calls `step` with each number below `count`, preferably at the same time. Returns the first
  // error when no call is running any more.
  using ForEach =
      std::function<Status(std::size_t count, const std::function<Status(std::size_t)>& step)>;

  // `base` must outlive the result.
  static std::unique_ptr<DeferringEnvironment> Over(Environment& base);

  // Calls `fill`, during which no thread's sync of `directory` or of anything in it has an effect.
  // Then makes its contents durable, but not its own name. Files may stay open, and sync as usual
  // afterwards. REQUIRES: `fill` creates the directory, and makes hard links only to durable files.
  virtual Status FillDurably(const std::string& directory, const std::function<Status()>& fill,
                             const ForEach& for_each) = 0;
};

}  // namespace beachdb
