// Runs BEACH.CLUSTER COMPARE and STEP-TIME in a sharded cluster. Each shard has its own replicas
// and its own time, so one replica of each carries out the request for its Raft group.
#include <algorithm>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "protocol/answer.h"
#include "protocol/words.h"
#include "routing/spanning_command.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

// The replies of shards, by the shard's number.
using ShardTexts = std::map<cluster::ShardNumber, std::string>;

// Lists the replies, and names the shards with equal replies together.
std::string ListShardTexts(const ShardTexts& texts, std::string_view one, std::string_view several,
                           std::string_view separator) {
  std::map<std::string_view, std::vector<cluster::ShardNumber>> shards_of;
  for (const auto& [shard, text] : texts) shards_of[text].push_back(shard);
  std::vector<std::string> parts;
  for (const auto& [shard, text] : texts) {
    const std::vector<cluster::ShardNumber>& shards = shards_of[text];
    if (shards.front() != shard) continue;
    parts.push_back(fmt::format("{} {}: {}", shards.size() == 1 ? one : several,
                                fmt::join(shards, ", "), text));
  }
  return fmt::format("{}", fmt::join(parts, separator));
}

// Unlike a CombiningCommand, it reports the failures of all shards, because each needs a remedy.
class AdministrationOfShards final : public SpanningCommand {
 public:
  AdministrationOfShards(Arguments args, cluster::SlotRange slots) : args_(args), slots_(slots) {}

  std::optional<ShardRequest> RequestFor(const ShardRoute& shard) override {
    if (!shard.slots.Overlaps(slots_)) return std::nullopt;
    return ShardRequest{{args_.begin(), args_.end()}};
  }

  void OnReply(const ShardReply& reply) override {
    const Result<Answer> answer = protocol::DecodeAnswer(reply.bytes);
    const Status status = answer.ok() ? answer->status : answer.error();
    if (status.ok()) {
      outcomes_[reply.shard] = answer->bytes.value_or("");
      return;
    }
    // A difference between replicas must decide the exit code of `beach`.
    if (failures_.empty() || status.error().code() == Code::kCorruption)
      code_ = status.error().code();
    failures_[reply.shard] = status.error().message();
  }

  Result<bool> EndRound(protocol::Reply& reply) override {
    if (failures_.empty()) {
      reply.Text(ListShardTexts(outcomes_, "Shard", "Shards", "\n"));
      return true;
    }
    return Error(code_, fmt::format("{} of {} shards did not succeed; {}", failures_.size(),
                                    failures_.size() + outcomes_.size(),
                                    ListShardTexts(failures_, "shard", "shards", "; ")));
  }

 private:
  const Arguments args_;
  const cluster::SlotRange slots_;
  ShardTexts outcomes_;
  ShardTexts failures_;
  Code code_ = Code::kIoError;
};

}  // namespace

NewSpanning NewSpanningAdministration(const SpanningContext& context) {
  const Arguments args = ArgumentsOf(context);
  const bool compares = protocol::Is(args[1], "compare");
  if (args.size() == 2 || (!compares && args.size() == 3 && protocol::Is(args[2], "force")))
    return MakeSpanning<AdministrationOfShards>(args, cluster::SlotRange());
  if (!compares || args.size() != 4 || !protocol::Is(args[2], "shard")) return SyntaxError();
  const std::int64_t number = protocol::ParseInteger(args[3]).value_or(0);
  const auto shard = std::ranges::find(context.view.shards, number, &ShardRoute::number);
  if (shard == context.view.shards.end())
    return InvalidArgument("expected the number of a shard, as BEACH.CLUSTER STATUS lists it");
  return MakeSpanning<AdministrationOfShards>(args.first(2), shard->slots);
}

}  // namespace beachdb::service
