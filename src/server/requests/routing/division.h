// Decides which of a pipeline's next commands may run together, and divides them among the shards.
//
// A run takes the longest sequence of commands that the order allows. Commands for one shard always
// qualify. Commands for several shards qualify if they all read, or if the pipeline is in slot
// order and none of them must wait for the earlier commands, as PUBLISH must. A blocking command
// has a run of its own, and so has a command that spans shards (see scatter.h).
//
// Thread safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "routing/held_replies.h"
#include "routing/script_texts.h"
#include "routing/shard_parts.h"
#include "server_base/shard_status.h"
#include "service/dispatch/dispatch_context.h"
#include "service/dispatch/part.h"
#include "service/sharded/placement.h"

namespace beachdb::service {

// Divides the commands of one run. Create a new object for each attempt.
class Division {
 public:
  struct Options {
    bool may_redirect = true;  // If false, no command gets MOVED.
    // If true, the first command goes unchanged to the shard of its first slot.
    bool ignores_span = false;
  };
  enum class Outcome : std::uint8_t {
    kDivided,     // There are parts, or at least the first command has a held reply.
    kAwaitsView,  // The first command needs a view in which its shard has not split.
    kSpans,       // The first command needs a SpanningCommand.
  };

  // Commands that are refused or redirected get their replies in `held`, and commands that have a
  // reply there are skipped. `view` may be null. If the first command needs a check of its script,
  // the only part is that of `script_check`.
  Division(DispatchContext& context, const PipelineRef& pipeline, const ShardView* view,
           HeldReplies& held, ScriptTexts& script_texts, ScriptCheck& script_check, Options options)
      : context_(context),
        pipeline_(pipeline),
        view_(view),
        held_(held),
        script_texts_(script_texts),
        script_check_(script_check),
        options_(options) {}

  // Appends the parts for the commands from Pipeline::next on.
  Outcome Divide(std::vector<Part>& parts);

 private:
  struct Assignment {
    std::size_t command;
    const ShardRoute* route;  // null if the command touches no data
    bool is_write;
  };
  struct UnconfirmedScript {
    std::string_view digest;
    ScriptTexts::Missing missing;
  };

  // Adds the command to the run, or answers it. Returns false if the run ends before it.
  bool Assign(std::size_t index);
  // Returns the command's placement with its watched keys, or the error that answers it.
  Result<Placement> Place(std::size_t index) const;
  // Returns MOVED if a client of Redis Cluster should send the command to another node.
  Status CheckLeader(const Command& command, const Placement& placement, const ShardRoute& route);
  bool OrderAllows(const Assignment& next, bool follows_all);
  // Remembers the texts of EVAL in the command or its transaction, and notes each EVALSHA that must
  // become an EVAL. Returns false if the run must end before the command.
  bool NoteScripts(std::size_t index, const ShardRoute& route);
  Outcome CheckScript(std::vector<Part>& parts);
  Route RouteOf(const ShardRoute* shard) const;
  bool IsWholePipeline() const;
  void CopyInto(std::vector<Part>& parts);
  Status Copy(std::size_t index, Pipeline& part, std::vector<std::size_t>& origins) const;
  void AddPart(std::vector<Part>& parts, PipelineRef part, const ShardRoute* route) const;

  DispatchContext& context_;
  const PipelineRef& pipeline_;
  const ShardView* const view_;
  HeldReplies& held_;
  ScriptTexts& script_texts_;
  ScriptCheck& script_check_;
  const Options options_;
  Outcome outcome_ = Outcome::kDivided;
  std::vector<Assignment> assignments_;
  const ShardRoute* first_route_ = nullptr;
  bool has_several_shards_ = false;
  bool has_write_ = false;
  bool keeps_order_ = false;  // The run has a command that must follow all earlier ones.
  bool has_gap_ = false;      // The run has skipped a command.
  bool blocks_ = false;
  bool has_eval_ = false;
  std::optional<UnconfirmedScript> unconfirmed_;  // of the first command
  // The indexes of the EVALSHA commands that become EVAL, with their texts.
  std::vector<std::pair<std::size_t, std::shared_ptr<const std::string>>> texts_;
  std::shared_ptr<const cluster::ShardingStatus> status_;  // It is loaded for the first MOVED.
};

// Notes that the shard of a finished part has stored the texts of the part's EVAL commands.
void NoteStoredScripts(ScriptTexts& texts, Part& part);

}  // namespace beachdb::service
