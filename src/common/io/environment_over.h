// An Environment that wraps a base environment. It supplies a different file system, and forwards
// all other calls to the base environment. The wrapper is as thread-safe as the base environment.
// The base environment must outlive the wrapper.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "io/environment.h"

namespace beachdb {

// `Files` is a FileSystem type that wraps the file system passed to its constructor.
template <typename Files>
class EnvironmentOver : public Environment {
 public:
  explicit EnvironmentOver(Environment& base) : EnvironmentOver(base, base.file_system()) {}
  // Creates an environment whose `Files` object wraps the file system `below`, instead of wrapping
  // the file system of `base`.
  template <typename Below>
  EnvironmentOver(Environment& base, Below&& below)
      : base_(base), files_(std::forward<Below>(below)) {}

  Files& files() { return files_; }

  FileSystem& file_system() override { return files_; }
  Clock& clock() override { return base_.clock(); }
  Result<std::unique_ptr<Executor>> MakeExecutor(int compaction_threads) override {
    return base_.MakeExecutor(compaction_threads);
  }
  std::uint64_t Seed() override { return base_.Seed(); }

 private:
  Environment& base_;
  Files files_;
};

}  // namespace beachdb
