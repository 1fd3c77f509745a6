// Runs KEYS and SCAN over several shards. A cursor stands for a key, as on a single server, so it
// stays valid on every node and across splits. On redis-cluster-port it also holds the slots that
// the scan covers (see led_shards.h).
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "base/try.h"
#include "routing/spanning_command.h"
#include "routing/spanning_cursor.h"
#include "routing/spanning_pages.h"
#include "service/scan_arguments.h"
#include "service/session/cursors.h"
#include "service/time_units.h"

namespace beachdb::service {
namespace {

class KeysOfShards : public PagedCommand {
 public:
  KeysOfShards(const SpanningContext& context, const KeyFilter& filter)
      : PagedCommand(context), filter_(filter) {}
  using PagedCommand::Begin;

 private:
  void CompleteRequest(const ShardRoute& /*shard*/, const KeyRange& range,
                       ShardRequest& request) override {
    request.args[1] = "keys";
    request.args.insert(request.args.end(), {range.from, filter_.pattern});
    if (filter_.type) request.args.push_back(*filter_.type);
  }
  void WriteItem(const Answer& item, protocol::Reply& reply) override { WriteScalar(item, reply); }

  const KeyFilter filter_;
};

// A cursor from another node may still be on its way to this one. A reactor cannot wait for it, so
// an extra round then lets a shard look it up.
class ScanOfShards final : public KeysOfShards {
 public:
  ScanOfShards(const SpanningContext& context, const ScanQuery& query)
      : KeysOfShards(context, query.filter),
        count_(query.count),
        database_(CommandOf(context).database),
        attempt_(ScanCursors::AttemptOf(query.cursor)),
        cursor_(ArgumentsOf(context)[1]),
        on_cluster_port_(context.pipeline.client.on_cluster_port),
        lookup_slot_(CoverageOfDatabase(context).front().first),
        shards_(ShardsOf(context, {cluster::SlotRange()})) {}

  void BeginAtStart() {
    BeginAt("", on_cluster_port_ ? service_.led_shards.Recent(service_.clock.MonotonicNanos())
                                 : Coverage{cluster::SlotRange()});
  }
  // Begins at the position that a cursor stands for. Restarts the scan if the cursor is unknown, or
  // comes from the other port.
  void Resume(const std::string& position) {
    if (!on_cluster_port_ && IsKeyPosition(database_, position))
      return BeginAt(position, {cluster::SlotRange()});
    if (const std::optional<SlotCursor> cursor = SlotCursor::Decode(position);
        cursor && on_cluster_port_)
      return BeginAt(cursor->key, {cursor->coverage.begin(), cursor->coverage.end()});
    attempt_ = ScanAttempt::kRestarted;
    // The slots that the scan had to cover are lost with its cursor, and may have moved away.
    BeginAt("", {cluster::SlotRange()});
  }

  std::optional<ShardRequest> RequestFor(const ShardRoute& shard) override {
    if (has_begun_) return PagedCommand::RequestFor(shard);
    if (!shard.slots.Contains(lookup_slot_)) return std::nullopt;
    return ShardRequest{{"beach.page", "cursor", cursor_}};
  }

 private:
  void BeginAt(const std::string& key, Coverage coverage) {
    has_begun_ = true;
    coverage_ = std::move(coverage);
    std::erase_if(shards_, [this](cluster::SlotRange slots) { return !Covers(coverage_, slots); });
    Begin({.range = {key, ""}, .shards = shards_, .items_max = count_, .is_one_round = true});
  }
  Status Add(const ShardReply& source, Answer answer) override {
    if (has_begun_) return PagedCommand::Add(source, std::move(answer));
    if (!answer.bytes) return Malformed(source);
    position_ = *std::move(answer.bytes);
    return OkStatus();
  }
  Result<bool> Combine(protocol::Reply& reply) override {
    if (has_begun_) return PagedCommand::Combine(reply);
    Resume(position_);
    return false;
  }
  Status Finish(protocol::Reply& reply, std::size_t mark, std::int64_t /*items*/,
                const std::optional<KeyRange>& rest) override {
    const std::size_t keys_end = reply.mark();
    reply.Array(2).Bytes(
        std::to_string(rest ? NewCursor(service_, PositionOf(rest->from), attempt_) : 0));
    reply.MoveBefore(mark, keys_end);
    return OkStatus();
  }

  std::string PositionOf(const std::string& key) const {
    if (!on_cluster_port_) return key;
    SlotCursor cursor{{}, key};
    for (const cluster::SlotRange slots : coverage_) cursor.coverage.push_back({slots});
    return cursor.Encode();
  }

  const std::int64_t count_;
  const int database_;
  ScanAttempt attempt_;
  const std::string_view cursor_;
  const bool on_cluster_port_;
  const cluster::Slot lookup_slot_;
  std::vector<cluster::SlotRange> shards_;
  Coverage coverage_;
  std::string position_;
  bool has_begun_ = false;
};

// A client may ask a shard's new master just before a change of the leader, and the former one just
// after it. The former masters therefore list the shard for a little longer.
Coverage CoverageOfKeys(const SpanningContext& context) {
  constexpr std::uint64_t kOverlapNanos = 5 * kSecond;
  Coverage coverage = CoverageOfListing(context);
  if (!context.pipeline.client.on_cluster_port) return coverage;
  const std::uint64_t now = context.service.clock.MonotonicNanos();
  const Coverage recent = context.service.led_shards.Recent(now);
  // The context's view may be older than the masters that `coverage` stems from.
  const std::shared_ptr<const ShardView> latest = context.service.shard_view();
  for (const ShardRoute& route : (latest != nullptr ? *latest : context.view).shards) {
    if (now < route.leader_since + kOverlapNanos && Covers(recent, route.slots))
      coverage.push_back(route.slots);
  }
  return coverage;
}

}  // namespace

NewSpanning NewSpanningKeys(const SpanningContext& context) {
  auto keys = std::make_unique<KeysOfShards>(context, KeyFilter{ArgumentsOf(context)[1]});
  keys->Begin({.range = {}, .shards = ShardsOf(context, CoverageOfKeys(context))});
  return std::unique_ptr<SpanningCommand>(std::move(keys));
}

NewSpanning NewSpanningScan(const SpanningContext& context) {
  Service& service = context.service;
  ASSIGN_OR_RETURN(const ScanQuery query, ParseScanQuery(ArgumentsOf(context)));
  auto scan = std::make_unique<ScanOfShards>(context, query);
  if (query.cursor == 0) {
    scan->BeginAtStart();
  } else if (const std::optional<std::string> position = service.cursors.Recall(query.cursor)) {
    scan->Resume(*position);
  }
  return std::unique_ptr<SpanningCommand>(std::move(scan));
}

}  // namespace beachdb::service
