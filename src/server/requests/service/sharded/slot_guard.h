// Confines the running command of a shard to its slots. The router sends a command to the right
// shard, but it cannot know the keys that a script or SORT finds while it runs. Every key of a
// client that a Call reads or writes is therefore checked here.
//
// A violation is CrossSlotError, even if the shard owns both slots, so that a later split breaks
// nothing. The guard allows everything on a shard without a layout, and for BEACH.SWEEP.
//
// Thread safety: none. It belongs to an Evaluator.
#pragma once

#include <optional>
#include <string_view>

#include "beachdb/result.h"
#include "server_base/slots.h"
#include "service/command_spec.h"

namespace beachdb::service {

class Pipeline;

class SlotGuard {
 public:
  enum class Start : std::uint8_t { kNew, kResumed };
  // Prepares for the pipeline's next command, and returns an error if it must not run on the
  // pipeline's shard. REQUIRES: that shard has a layout.
  Status Begin(const Pipeline& pipeline, Start start);

  bool is_on() const { return layout_ != nullptr; }
  // The next two functions require is_on().
  Status CheckKey(std::string_view stored_key) const;
  // Checks a command that a script calls. Its keys have no prefix yet.
  Status CheckNested(const CommandSpec& spec, Arguments args, int database) const;

 private:
  const cluster::Layout* layout_ = nullptr;
  cluster::SlotRange owned_;
  cluster::SlotRange allowed_;
  std::optional<std::string_view> placed_key_;  // an argument that Begin has already checked
};

}  // namespace beachdb::service
