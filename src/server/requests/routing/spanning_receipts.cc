// Runs BEACH.RECEIPTS LIST over all shards. Each shard gets the client's request. The merged page
// ends at the earliest cursor of any shard, so the next page neither misses nor repeats a receipt.
#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "base/try.h"
#include "routing/spanning_command.h"
#include "service/jobs/receipt_requests.h"
#include "service/scan_arguments.h"

namespace beachdb::service {
namespace {

class ReceiptsOfShards final : public CombiningCommand {
 public:
  ReceiptsOfShards(const SpanningContext& context, std::size_t count)
      : CombiningCommand(context), args_(ArgumentsOf(context)), count_(count) {}

  std::optional<ShardRequest> RequestFor(const ShardRoute& /*shard*/) override {
    return ShardRequest{{args_.begin(), args_.end()}};
  }

 private:
  // The indexes of three values in the map that describes a receipt.
  static constexpr std::size_t kDatabaseAt = 1, kQueueAt = 3, kNumberAt = 5;
  static constexpr std::uint64_t kComplete = UINT64_MAX;

  Status Add(const ShardReply& source, Answer answer) override {
    if (answer.items.size() != 2) return Malformed(source);
    const Result<std::uint64_t> cursor = ParseCursor(answer.items[0].bytes.value_or("none"));
    if (!cursor.ok()) return Malformed(source);
    if (*cursor != 0) end_ = std::min(end_, *cursor);
    for (Answer& receipt : answer.items[1].items) {
      if (receipt.items.size() <= kNumberAt || receipt.items.size() % 2 != 0)
        return Malformed(source);
      const ReceiptPosition position{
          static_cast<int>(receipt.items[kDatabaseAt].integer.value_or(0)),
          static_cast<std::uint64_t>(receipt.items[kNumberAt].integer.value_or(0))};
      std::pair order(position.cursor(), receipt.items[kQueueAt].bytes.value_or(""));
      page_.emplace(std::move(order), std::move(receipt));
    }
    return Trim();
  }

  // Cuts the page to its limits. A cursor cannot separate receipts that have the same position, so
  // those stay together.
  Status Trim() {
    std::size_t kept = 0, name_bytes = 0, fields = 0;
    std::uint64_t previous = 0;
    for (const auto& [order, receipt] : page_) {
      const bool is_full = kept >= count_ || name_bytes >= ReceiptQuery::kNameBytesMax;
      if (is_full && order.first != previous) end_ = std::min(end_, order.first);
      if (order.first >= end_) break;
      previous = order.first;
      ++kept;
      name_bytes += order.second.size();
      fields += receipt.items.size();
    }
    page_.erase(page_.lower_bound({end_, ""}), page_.end());
    const std::size_t bytes = 2 * name_bytes + fields * sizeof(Answer);
    return bytes > charge_.bytes() ? charge_.Grow(bytes - charge_.bytes()) : OkStatus();
  }

  Result<bool> Combine(protocol::Reply& reply) override {
    reply.Array(2).Bytes(std::to_string(end_ == kComplete ? 0 : end_)).Array(page_.size());
    for (const auto& [order, receipt] : page_) {
      reply.Map(receipt.items.size() / 2);
      for (const Answer& field : receipt.items) WriteScalar(field, reply);
    }
    return true;
  }

  const Arguments args_;
  const std::size_t count_;
  std::uint64_t end_ = kComplete;                                 // the cursor of the next page
  std::map<std::pair<std::uint64_t, std::string>, Answer> page_;  // by position and queue
  Charge charge_ = NewCharge();
};

}  // namespace

NewSpanning NewSpanningReceipts(const SpanningContext& context) {
  ASSIGN_OR_RETURN(const ReceiptQuery query, ParseReceiptQuery(ArgumentsOf(context)));
  return MakeSpanning<ReceiptsOfShards>(context, query.count);
}

}  // namespace beachdb::service
