// Runs the rounds of spanning commands (see spanning.h). Consecutive commands such as MGET share
// their parts if the order of the pipeline allows that.
//
// Thread safety: none.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "routing/held_replies.h"
#include "routing/script_texts.h"
#include "routing/shard_parts.h"
#include "routing/spanning.h"

namespace beachdb::service {

class Scatter {
 public:
  // Takes the spanning commands from Pipeline::next on, whose replies go to `held`. Returns null if
  // the first one should go unchanged to one shard.
  static std::unique_ptr<Scatter> Begin(DispatchContext& context, const Pipeline& pipeline,
                                        const ShardView& view, HeldReplies& held,
                                        ScriptTexts& script_texts);
  Scatter(DispatchContext& context, const Pipeline& pipeline, HeldReplies& held);

  bool done() const { return spans_.empty(); }
  // Appends the parts for the slots that have no reply in this round. Returns false, and does
  // nothing, if one of their shards has split.
  bool Divide(const ShardView& view, std::vector<Part>& parts);
  // Takes the replies of the parts, which have all ended, and ends the rounds that are complete.
  void Collect(std::vector<Part>& parts);
  // Ends all commands. The requests that have not run fail with `why`.
  void GiveUp(const Error& why);

 private:
  struct Span {
    std::size_t index;  // of the command in the pipeline
    cluster::SlotRange slots;
    std::unique_ptr<SpanningCommand> command;
    std::size_t rounds = 0;  // the number of rounds that have begun
    bool is_in_round = false;
    std::vector<cluster::ShardNumber> returned = {};  // the shards that have not run their request
    std::string reply = {};
  };

  // Returns the slots for which the command needs requests.
  static std::vector<cluster::SlotRange> OpenSlotsOf(const Span& span);
  Status AddRequest(const Span& span, const ShardRequest& request, Pipeline& part) const;
  static void Fail(const Span& span, cluster::ShardNumber shard, const Error& why);
  // Ends the command's round, and returns whether the command has its reply.
  bool EndRound(Span& span);
  void Account();

  DispatchContext& context_;
  const Pipeline& pipeline_;
  HeldReplies& held_;
  std::vector<Span> spans_;  // the commands that have no reply yet, in their order
  Charge charge_;
};

}  // namespace beachdb::service
