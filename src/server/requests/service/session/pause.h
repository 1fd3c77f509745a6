// The state of CLIENT PAUSE on this node. A connection checks it before it runs a pipeline.
//
// Thread safety: thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "service/pipeline.h"

namespace beachdb::service {

class Pause {
 public:
  enum class Mode : std::uint8_t { kWrites, kAll };
  // A write that began before a pause keeps a copy of the token until it is answered.
  using Token = std::shared_ptr<const void>;

  // Pauses clients until the monotonic time `until`. It never shortens an earlier pause.
  void Begin(Mode mode, std::uint64_t until);
  void End() { all_until_ = writes_until_ = 0; }

  bool IsActive(std::uint64_t now) const {
    return now < writes_until_.load(std::memory_order_relaxed);
  }
  // Returns the time before which the remaining commands of the pipeline must not run. That time
  // may have passed.
  std::uint64_t EndFor(const Pipeline& pipeline) const;

  Token token() const { return token_; }
  bool has_unfinished_writes() const { return token_.use_count() > 1; }

 private:
  const Token token_ = std::make_shared<char>();
  std::atomic<std::uint64_t> all_until_{0};
  std::atomic<std::uint64_t> writes_until_{0};  // A pause of all commands also sets this time.
};

}  // namespace beachdb::service
