#include "commands/search/open_index.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "search/index_state.h"
#include "service/errors.h"
#include "service/search/index_updates.h"

namespace beachdb::service {
namespace {

Result<std::uint64_t> EstimateKeys(const Call& call, const KeyRange& range) {
  std::uint64_t keys = 0;
  if (!range.to.empty() && range.from >= range.to) return keys;
  for (const KeyRange& stored : StoredRanges(call.command.database, range)) {
    ASSIGN_OR_RETURN(const RangeEstimate estimate,
                     call.db()->EstimateRange(stored.from, stored.to));
    keys += estimate.keys;
  }
  return keys;
}

constexpr std::uint64_t kBuildPause = 20 * kMillisecond;

// The last tenth of the time is left, so that the command's own error precedes that of the
// deadline.
bool MayAwaitBuild(const Call& call) {
  const Pipeline& pipeline = call.pipeline;
  const std::uint64_t waited = call.service.clock.MonotonicNanos() - pipeline.timing.sent;
  return !call.in_turn() && waited + kBuildPause < pipeline.client.timeout / 10 * 9;
}

// Clients compare the whole error of FT.DROPINDEX with that of Redis 7.4. In the errors of other
// commands, they look for the phrase of either Redis 7.4 or Redis 8.0.
Error UnknownIndex(const Call& call, std::string_view name) {
  if (call.command.spec->name == "ft.dropindex") return InvalidArgument("Unknown Index name");
  return InvalidArgument(fmt::format("Unknown index name {}: no such index", EscapeBytes(name)));
}

}  // namespace

Status CheckIndexRight(const Call& call, const search::Schema& schema, Right right) {
  for (const std::string& prefix : schema.prefixes)
    RETURN_IF_ERROR(call.user().Check(right, KeyRange::OfPrefix(prefix)));
  return OkStatus();
}

Result<search::Index> OpenIndex(Call& call, std::string_view name, Right right) {
  RETURN_IF_ERROR(UpdateIndexes(call));
  std::optional<search::Index> index;
  if (HoldsIndexesOf(call.shard(), call.command.database)) {
    ASSIGN_OR_RETURN(index, search::FindIndex(call.records(), call.command.database, name));
  }
  if (!index) return UnknownIndex(call, name);
  RETURN_IF_ERROR(CheckIndexRight(call, index->schema, right));
  return std::move(*index);
}

Result<std::optional<search::Index>> OpenCompleteIndex(Call& call, std::string_view name) {
  ASSIGN_OR_RETURN(search::Index index, OpenIndex(call, name, Right::kRead));
  if (index.previous != nullptr) return std::optional(std::move(index).ForQueries());
  ASSIGN_OR_RETURN(const std::optional<search::Backfill> backfill,
                   search::Backfill::Read(call.records(), index.keys));
  if (!backfill) return std::optional(std::move(index));
  if (MayAwaitBuild(call)) {
    RETURN_IF_ERROR(call.Postpone(kBuildPause));
    return std::optional<search::Index>();
  }
  ASSIGN_OR_RETURN(const double progress, EstimateProgress(call, index, *backfill));
  return TryAgain(fmt::format(
      "the index {} is still being built, and has read {} keys, about {:.0f}%; FT.INFO shows the "
      "progress",
      EscapeBytes(name), backfill->keys_seen, 100 * progress));
}

Status AwaitUnbuiltField(Call& call, const Error& error) {
  return error.code() == Code::kBusy && MayAwaitBuild(call) ? call.Postpone(kBuildPause) : error;
}

Result<double> EstimateProgress(Call& call, const search::Index& index,
                                const search::Backfill& backfill) {
  constexpr double kProgressMax = 0.99;
  std::uint64_t keys = backfill.keys_seen + 1;
  for (const std::string& prefix : index.schema.DisjointPrefixes()) {
    KeyRange rest = KeyRange::OfPrefix(prefix);
    rest.from = std::max(rest.from, backfill.next_key);
    RETURN_IF_ERROR(call.Spend(kSeekWork));
    ASSIGN_OR_RETURN(const std::uint64_t left, EstimateKeys(call, rest));
    keys += left;
  }
  return std::min(static_cast<double>(backfill.keys_seen) / static_cast<double>(keys),
                  kProgressMax);
}

}  // namespace beachdb::service
