// Collects the commands of Redis's replication stream, and applies them to beachd in batches.
//
// A batch consists of whole steps. A step is a transaction, or one command outside a transaction,
// so the stored position is never within a transaction. This class is not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "protocol/request.h"
#include "rdb_keys/command_rewriter.h"
#include "tools/import/rdb_input.h"
#include "tools/migrate/follow_target.h"

namespace beachdb::tools {

class CommandBatch {
 public:
  // `position` is the stored position, and Flush keeps it up to date. It and `target` must outlive
  // this object.
  CommandBatch(FollowTarget& target, FollowPosition& position, IfUnsupported if_unsupported)
      : target_(target),
        position_(position),
        if_unsupported_(if_unsupported),
        database_(position.database) {}

  // Adds the command that ends at `offset` of the stream.
  Status Add(protocol::Arguments command, std::uint64_t offset);
  // Applies the complete steps. If a step fails and is not skipped, the steps before it are
  // applied, and the object must not be used again.
  Status Flush();

  bool has_steps() const { return !steps_.empty(); }
  bool is_full() const;
  std::uint64_t applied_commands() const { return applied_commands_; }

 private:
  struct Step {
    std::size_t end;  // the end of the step in commands_
    std::uint64_t offset;
    std::uint64_t database;
    std::uint64_t added_commands;
    std::uint64_t skipped;  // the commands of this step that were left out
  };

  // Returns kNotSupported with the reason if BeachDB cannot run the command.
  Status AddWrite(protocol::Arguments command);
  // Applies the steps in [first, end).
  Status ApplySteps(std::size_t first, std::size_t end);
  // Stores `next` without the commands of a refused step, and counts them in it. Returns an error
  // if they may not be skipped.
  Status SkipStep(std::string_view commands, FollowPosition& next, const Error& refusal);

  FollowTarget& target_;
  FollowPosition& position_;
  const IfUnsupported if_unsupported_;
  rdb_keys::CommandRewriter rewriter_;
  std::uint64_t database_;
  bool in_transaction_ = false;
  std::string commands_;
  std::vector<Step> steps_;
  std::uint64_t added_commands_ = 0;
  std::uint64_t skipped_in_step_ = 0;
  std::uint64_t applied_commands_ = 0;
};

}  // namespace beachdb::tools
