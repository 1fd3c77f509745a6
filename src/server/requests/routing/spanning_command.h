// The base class of all spanning commands. It decodes the shards' replies, and lets a round succeed
// only if every shard has succeeded. A write that only some shards have applied ends with UNKNOWN.
#pragma once

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "beachdb/client.h"
#include "routing/spanning.h"
#include "service/limits/budget.h"
#include "service/service.h"

namespace beachdb::service {

// The slots that a command covers. The ranges may overlap.
using Coverage = std::vector<cluster::SlotRange>;
bool Covers(const Coverage& coverage, cluster::SlotRange slots);

using NewSpanning = Result<std::unique_ptr<SpanningCommand>>;
template <typename T, typename... Args>
NewSpanning MakeSpanning(Args&&... args) {
  return std::unique_ptr<SpanningCommand>(std::make_unique<T>(std::forward<Args>(args)...));
}

// Returns the client's command and its arguments.
const Command& CommandOf(const SpanningContext& context);
Arguments ArgumentsOf(const SpanningContext& context);
// Returns the slots of the command's database.
Coverage CoverageOfDatabase(const SpanningContext& context);
// Returns the slots that KEYS and the counts cover, which depend on the port (see led_shards.h).
Coverage CoverageOfListing(const SpanningContext& context);

// Returns a shard's answer, or its error. The error keeps its prefix, such as TRYAGAIN, so that the
// client gets the same text as from a single server.
Result<Answer> AnswerOfShard(std::string_view bytes);
// Writes an answer that is a string, an integer or a null.
void WriteScalar(const Answer& answer, protocol::Reply& reply);

class CombiningCommand : public SpanningCommand {
 public:
  void OnReply(const ShardReply& reply) final;
  Result<bool> EndRound(protocol::Reply& reply) final;

 protected:
  explicit CombiningCommand(const SpanningContext& context);

  // Receives a shard's reply that is not an error.
  virtual Status Add(const ShardReply& source, Answer answer) = 0;
  // Works like EndRound, for a round without errors.
  virtual Result<bool> Combine(protocol::Reply& reply) = 0;
  // Returns whether a shard's error does not matter if another shard succeeds.
  virtual bool Tolerates(const Error& /*error*/) const { return false; }

  // Returns a charge to the client's connection.
  Charge NewCharge() const { return Charge(service_.memory, connection_memory_); }
  static Error Malformed(const ShardReply& source);

  Service& service_;

 private:
  const std::shared_ptr<ConnectionMemory> connection_memory_;
  const bool writes_;
  bool has_success_ = false;
  std::optional<Error> tolerated_;
  std::optional<Error> failure_;
};

// spanning_once.cc
NewSpanning NewSpanningMGet(const SpanningContext& context);
NewSpanning NewSpanningMSet(const SpanningContext& context);
// Runs DEL, UNLINK, EXISTS or TOUCH. A command without keys gives the sum of all shards.
NewSpanning NewSumOverKeys(const SpanningContext& context);
// Runs DBSIZE or BEACH.COUNT.
NewSpanning NewSpanningCount(const SpanningContext& context);
// Runs a command that replies 1 if any shard does, and otherwise 0.
NewSpanning NewAnyShardHas(const SpanningContext& context);
NewSpanning NewSpanningRandomKey(const SpanningContext& context);
// Runs a command that each shard must acknowledge, such as FLUSHALL.
NewSpanning NewOnEveryShard(const SpanningContext& context);
// Runs SCRIPT or FUNCTION. It returns null for the subcommands that any one shard can answer.
NewSpanning NewScriptManagement(const SpanningContext& context);

// spanning_shared.cc
// Changes the functions or the stored options.
NewSpanning NewSharedChange(const SpanningContext& context);

// spanning_scan.cc
NewSpanning NewSpanningKeys(const SpanningContext& context);
NewSpanning NewSpanningScan(const SpanningContext& context);

// spanning_ranges.cc
NewSpanning NewSpanningRange(const SpanningContext& context);
NewSpanning NewSpanningOpen(const SpanningContext& context);
NewSpanning NewSpanningNext(const SpanningContext& context);
NewSpanning NewSpanningClose(const SpanningContext& context);
NewSpanning NewSpanningStored(const SpanningContext& context);

// spanning_receipts.cc
NewSpanning NewSpanningReceipts(const SpanningContext& context);

// spanning_admin.cc
NewSpanning NewSpanningAdministration(const SpanningContext& context);

}  // namespace beachdb::service
