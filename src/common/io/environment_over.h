// A world with another file system: everything else is that of the world below.
//
// Thread safety and lifetime: those of the world below, which must outlive it.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "io/environment.h"

namespace beachdb {

// `Files`: a FileSystem that is made of the one below.
template <typename Files>
class EnvironmentOver : public Environment {
 public:
  explicit EnvironmentOver(Environment& base) : EnvironmentOver(base, base.file_system()) {}
  // With a file system over another one than that of the world below.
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
