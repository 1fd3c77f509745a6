#include "routing/spanning_pages.h"

#include <algorithm>
#include <utility>

#include "base/try.h"

namespace beachdb::service {
namespace {

constexpr std::int64_t kExaminedKeysPerPageMax = 65536;

}  // namespace

std::vector<cluster::SlotRange> ShardsOf(const SpanningContext& context, const Coverage& coverage) {
  const Coverage database = CoverageOfDatabase(context);
  std::vector<cluster::SlotRange> shards;
  for (const ShardRoute& route : context.view.shards) {
    if (!Covers(database, route.slots) || !Covers(coverage, route.slots)) continue;
    shards.push_back(route.slots);
  }
  return shards;
}

void PagedCommand::Begin(Plan plan) {
  constexpr std::size_t kPageBytesMin = 4096;
  plan_ = std::move(plan);
  merge_.emplace(plan_.range, plan_.order, plan_.shards);
  const std::size_t shards = std::max<std::size_t>(plan_.shards.size(), 1);
  page_bytes_ = std::to_string(std::max(kRoundBytes / shards, kPageBytesMin));
  // Keys spread evenly, so twice a shard's share usually completes the command in one round.
  const std::int64_t share = plan_.items_max / static_cast<std::int64_t>(shards);
  SetPageSize(2 * std::min(share, kExaminedKeysPerPageMax) + 2);
}

void PagedCommand::SetPageSize(std::int64_t items) {
  page_keys_ = std::to_string(std::min({items, plan_.items_max - items_, kExaminedKeysPerPageMax}));
}

std::optional<ShardRequest> PagedCommand::RequestFor(const ShardRoute& shard) {
  const KeyRange* const range = merge_->RangeFor(shard.slots);
  if (range == nullptr) return std::nullopt;
  ShardRequest request{{"beach.page", "", page_keys_, page_bytes_}};
  CompleteRequest(shard, *range, request);
  return request;
}

Status PagedCommand::Add(const ShardReply& source, Answer answer) {
  if (answer.items.size() != 2 ||
      !merge_->AddPage(source.slots, std::move(answer.items[0].items), answer.items[1].bytes))
    return Malformed(source);
  return charge_.TrySet(merge_->bytes()) ? OkStatus() : charge_.Refusal(merge_->bytes());
}

Result<bool> PagedCommand::Combine(protocol::Reply& reply) {
  if (!mark_) mark_ = reply.mark();
  const auto is_full = [&] {
    return items_ == plan_.items_max || reply.mark() - *mark_ >= plan_.bytes_max ||
           reply.overflowed();
  };
  merge_->EndRound();
  for (; !is_full(); ++items_) {
    const std::optional<Answer> item = merge_->Take();
    if (!item) break;
    WriteItem(*item, reply);
  }
  charge_.Set(merge_->bytes());
  const std::optional<KeyRange> rest = merge_->Rest();
  if (rest && !is_full() && !plan_.is_one_round) {
    SetPageSize(INT64_MAX);
    return false;
  }
  reply.EncloseSince(*mark_, static_cast<std::size_t>(items_));
  // The router replaces a reply that is too large with an error, so a scan must not advance.
  if (!reply.overflowed()) RETURN_IF_ERROR(Finish(reply, *mark_, items_, rest));
  return true;
}

}  // namespace beachdb::service
