// The base class of the spanning commands that read keys in order. Each round asks some shards for
// a page (BEACH.PAGE), and passes on the items that the merge releases. The pages of one round
// together have about kRoundBytes, so a round does not occupy the reactor for long.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "routing/spanning_command.h"
#include "routing/spanning_merge.h"

namespace beachdb::service {

// Returns the slots of each shard of the command's database that has slots of `coverage`.
std::vector<cluster::SlotRange> ShardsOf(const SpanningContext& context, const Coverage& coverage);

class PagedCommand : public CombiningCommand {
 public:
  std::optional<ShardRequest> RequestFor(const ShardRoute& shard) override;

 protected:
  static constexpr std::size_t kRoundBytes = 256u << 10;

  struct Plan {
    KeyRange range;
    ScanOrder order = ScanOrder::kForward;
    std::vector<cluster::SlotRange> shards = {};
    std::int64_t items_max = INT64_MAX;
    std::size_t bytes_max = SIZE_MAX;  // The item that passes this size is the last one.
    bool is_one_round = false;
  };

  using CombiningCommand::CombiningCommand;
  // Starts the merge. A subclass calls it before the first round of pages.
  void Begin(Plan plan);
  Status Add(const ShardReply& source, Answer answer) override;
  Result<bool> Combine(protocol::Reply& reply) override;

  // Adds the arguments of BEACH.PAGE that follow the two limits, and sets the subcommand in
  // args[1]. The arguments may point into `range`.
  virtual void CompleteRequest(const ShardRoute& shard, const KeyRange& range,
                               ShardRequest& request) = 0;
  virtual void WriteItem(const Answer& item, protocol::Reply& reply) = 0;
  // Completes the reply, which has an array of `items` from position `mark` on. `rest` is the range
  // of the keys that remain, or nullopt if there are none.
  virtual Status Finish(protocol::Reply& /*reply*/, std::size_t /*mark*/, std::int64_t /*items*/,
                        const std::optional<KeyRange>& /*rest*/) {
    return OkStatus();
  }

 private:
  // Sets the limits of the next pages, for about `items` from each shard.
  void SetPageSize(std::int64_t items);

  Plan plan_;
  std::optional<PageMerge> merge_;
  std::string page_keys_;
  std::string page_bytes_;
  std::optional<std::size_t> mark_;
  std::int64_t items_ = 0;
  Charge charge_ = NewCharge();
};

}  // namespace beachdb::service
