// Runs the BEACH.* commands that read ranges in a sharded cluster.
//
// BEACH.RANGE reads each page from the present state of its shard. BEACH.OPEN holds a snapshot on
// one replica of each shard, and keeps the position in the connection's OpenScans. It does so for a
// whole database too, because that shard's replica may be on another node.
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "protocol/words.h"
#include "routing/spanning_command.h"
#include "routing/spanning_pages.h"
#include "service/errors.h"
#include "service/scan_arguments.h"
#include "service/session/cursors.h"
#include "service/session/session.h"
#include "service/sharded/shard_snapshots.h"

namespace beachdb::service {
namespace {

// Returns the slots that the keys of a range can have. That is a single slot if the range has one
// key, or if all of its keys begin with the same hash tag.
Coverage CoverageOfRange(const SpanningContext& context, const KeyRange& range) {
  const std::string_view from = range.from;
  const std::size_t open = from.find('{');
  const std::size_t close = from.find('}', open);
  const bool has_one_tag = close != std::string_view::npos && close > open + 1 &&
                           KeyRange::OfPrefix(from.substr(0, close + 1)).Contains(range);
  if (!has_one_tag && range.to != range.from + '\0') return CoverageOfDatabase(context);
  const cluster::Slot slot = context.view.layout.SlotOf(CommandOf(context).database, from);
  return {{slot, slot}};
}

void RequestRecords(std::string_view snapshot, std::string_view database, const KeyRange& range,
                    ScanOrder order, ShardRequest& request) {
  request.args[1] = "records";
  request.args.insert(request.args.end(), {snapshot, database, range.from, range.to});
  if (order == ScanOrder::kReverse) request.args.emplace_back("rev");
}

void WriteScalars(const Answer& array, protocol::Reply& reply) {
  reply.Array(array.items.size());
  for (const Answer& item : array.items) WriteScalar(item, reply);
}

class RangeOfShards final : public PagedCommand {
 public:
  RangeOfShards(const SpanningContext& context, const RangeQuery& query)
      : PagedCommand(context),
        database_(std::to_string(CommandOf(context).database)),
        order_(query.order) {
    Begin({query.range, query.order, ShardsOf(context, CoverageOfRange(context, query.range)),
           query.limit});
  }

 private:
  void CompleteRequest(const ShardRoute& /*shard*/, const KeyRange& range,
                       ShardRequest& request) override {
    RequestRecords("0", database_, range, order_, request);
  }
  // The records of a page have an expiry time, which BEACH.RANGE omits.
  void WriteItem(const Answer& item, protocol::Reply& reply) override {
    constexpr std::size_t kExpiryField = 2;
    const std::size_t mark = reply.mark();
    std::size_t written = 0;
    for (std::size_t i = 0; i < item.items.size(); ++i) {
      if (i == kExpiryField) continue;
      WriteScalar(item.items[i], reply);
      ++written;
    }
    reply.EncloseSince(mark, written);
  }

  const std::string database_;
  const ScanOrder order_;
};

class OpenOnShards final : public CombiningCommand {
 public:
  OpenOnShards(const SpanningContext& context, const RangeQuery& query)
      : CombiningCommand(context),
        scans_(context.pipeline.client.scans),
        coverage_(CoverageOfRange(context, query.range)),
        scan_(new OpenScans::Scan{
            nullptr, std::nullopt, CommandOf(context).database, query.range, query.order,
            Charge(service_.memory, context.session.memory(), Charge::Kind::kRetained)}) {
    scan_->shards = std::make_shared<ShardSnapshots>(service_, context.pipeline.client.login);
  }

  std::optional<ShardRequest> RequestFor(const ShardRoute& shard) override {
    if (!Covers(coverage_, shard.slots)) return std::nullopt;
    return ShardRequest{{"beach.page", "hold"}};
  }

 private:
  Status Add(const ShardReply& source, Answer answer) override {
    if (!answer.integer) return Malformed(source);
    scan_->shards->parts.push_back(
        {source.slots, source.served_by, std::to_string(*answer.integer)});
    return OkStatus();
  }
  Result<bool> Combine(protocol::Reply& reply) override {
    RETURN_IF_ERROR(scan_->charge.Grow(scan_->bytes()));
    scan_->used = scan_->shards->all_used_at = service_.clock.MonotonicNanos();
    ASSIGN_OR_RETURN(const std::int64_t number, scans_->Add(std::move(scan_)));
    reply.Integer(number);
    return true;
  }

  const std::shared_ptr<OpenScans> scans_;
  const Coverage coverage_;
  std::unique_ptr<OpenScans::Scan> scan_;
};

// An open scan that a command has taken out of its table. Unless the command puts it back, the scan
// is closed, because continuing it could silently skip records.
class TakenScan {
 public:
  // Takes the scan whose number is argument 1.
  static Result<std::unique_ptr<TakenScan>> Of(const SpanningContext& context) {
    ASSIGN_OR_RETURN(const std::int64_t number, ParseIntegerArgument(ArgumentsOf(context)[1]));
    std::unique_ptr<OpenScans::Scan> scan = context.pipeline.client.scans->TakeOut(number);
    if (scan == nullptr) return NoSuchScan();
    auto taken =
        std::make_unique<TakenScan>(context.pipeline.client.scans, number, std::move(scan));
    if (taken->scan().shards != nullptr) return taken;
    return InvalidArgument("no such scan: it began before the cluster was sharded; open it again");
  }
  TakenScan(std::shared_ptr<OpenScans> scans, std::int64_t number,
            std::unique_ptr<OpenScans::Scan> scan)
      : scans_(std::move(scans)), number_(number), scan_(std::move(scan)) {}
  TakenScan(const TakenScan&) = delete;
  TakenScan& operator=(const TakenScan&) = delete;
  ~TakenScan() {
    if (scan_ != nullptr) scans_->Close(number_);
  }

  OpenScans::Scan& scan() const { return *scan_; }
  void PutBack(std::uint64_t now) {
    scan_->used = now;
    scan_->charge.Set(scan_->bytes());
    scans_->PutBack(number_, std::move(scan_));
  }

 private:
  const std::shared_ptr<OpenScans> scans_;
  const std::int64_t number_;
  std::unique_ptr<OpenScans::Scan> scan_;
};

class NextOfShards final : public PagedCommand {
 public:
  NextOfShards(const SpanningContext& context, std::unique_ptr<TakenScan> taken, std::int64_t limit)
      : PagedCommand(context),
        taken_(std::move(taken)),
        database_(std::to_string(taken_->scan().database)),
        keeps_scan_(ArgumentsOf(context).size() > 3) {
    const OpenScans::Scan& scan = taken_->scan();
    Plan plan{scan.rest, scan.order, {}, limit, OpenScans::PageBytesMax(service_.settings)};
    for (const ShardSnapshots::Part& part : scan.shards->parts) {
      if (!scan.exhausted) plan.shards.push_back(part.slots);
    }
    Begin(std::move(plan));
  }

 private:
  void CompleteRequest(const ShardRoute& shard, const KeyRange& range,
                       ShardRequest& request) override {
    const ShardSnapshots::Part& part = *taken_->scan().shards->Find(shard.slots);
    RequestRecords(part.id, database_, range, taken_->scan().order, request);
    request.served_by = part.node;
  }
  void WriteItem(const Answer& item, protocol::Reply& reply) override { WriteScalars(item, reply); }
  Status Finish(protocol::Reply& /*reply*/, std::size_t /*mark*/, std::int64_t items,
                const std::optional<KeyRange>& rest) override {
    if (items == 0 && !keeps_scan_) return OkStatus();  // The empty page ends the scan.
    OpenScans::Scan& scan = taken_->scan();
    scan.exhausted = !rest;
    if (rest) scan.rest = *rest;
    scan.shards->all_used_at = service_.clock.MonotonicNanos();
    taken_->PutBack(scan.shards->all_used_at);
    return OkStatus();
  }

  const std::unique_ptr<TakenScan> taken_;
  const std::string database_;
  const bool keeps_scan_;
};

class CloseOnShards final : public SpanningCommand {
 public:
  explicit CloseOnShards(bool was_open) : was_open_(was_open) {}

  // Closing the scan has released its snapshots.
  std::optional<ShardRequest> RequestFor(const ShardRoute& /*shard*/) override {
    return std::nullopt;
  }
  void OnReply(const ShardReply& /*reply*/) override {}
  Result<bool> EndRound(protocol::Reply& reply) override {
    reply.Integer(was_open_ ? 1 : 0);
    return true;
  }

 private:
  const bool was_open_;
};

// Reading a large collection can take longer than scan-timeout, so now and then the command also
// keeps the snapshots of the other shards alive.
class StoredOnShard final : public CombiningCommand {
 public:
  // Sends `args` to the shard of `slot`. Without a slot, the reply is null.
  StoredOnShard(const SpanningContext& context, const OpenScans::Scan& scan,
                std::optional<cluster::Slot> slot, std::vector<std::string_view> args)
      : CombiningCommand(context),
        args_(std::move(args)),
        snapshots_(scan.shards),
        database_(std::to_string(scan.database)),
        slot_(slot) {
    const std::uint64_t now = service_.clock.MonotonicNanos();
    keeps_others_ = now - snapshots_->all_used_at > service_.settings.scan_timeout / 4;
    if (keeps_others_) snapshots_->all_used_at = now;
  }

  std::optional<ShardRequest> RequestFor(const ShardRoute& shard) override {
    const ShardSnapshots::Part* const part = snapshots_->Find(shard.slots);
    if (part == nullptr) return std::nullopt;
    if (!slot_ || !shard.slots.Contains(*slot_)) {
      if (!keeps_others_) return std::nullopt;
      return ShardRequest{{"beach.page", "keep", part->id}, part->node};
    }
    ShardRequest request{{"beach.page", "stored", part->id, database_}, part->node};
    request.args.insert(request.args.end(), args_.begin(), args_.end());
    return request;
  }

 private:
  Status Add(const ShardReply& source, Answer answer) override {
    if (slot_ && source.slots.Contains(*slot_)) answer_ = std::move(answer);
    return OkStatus();
  }
  Result<bool> Combine(protocol::Reply& reply) override {
    if (!slot_) answer_.emplace();
    if (!answer_) return InvalidArgument("the key lies outside the range of this scan");
    answer_->items.empty() ? WriteScalar(*answer_, reply)
                           : WriteScalars(answer_->items[0], reply.Array(1));
    return true;
  }

  const std::vector<std::string_view> args_;
  const std::shared_ptr<ShardSnapshots> snapshots_;
  const std::string database_;
  const std::optional<cluster::Slot> slot_;
  bool keeps_others_ = false;
  std::optional<Answer> answer_;
};

}  // namespace

NewSpanning NewSpanningRange(const SpanningContext& context) {
  ASSIGN_OR_RETURN(const RangeQuery query,
                   ParseRangeQuery(ArgumentsOf(context), 1, *context.pipeline.client.login.user));
  return MakeSpanning<RangeOfShards>(context, query);
}

NewSpanning NewSpanningOpen(const SpanningContext& context) {
  ASSIGN_OR_RETURN(const RangeQuery query,
                   ParseRangeQuery(ArgumentsOf(context), 1, *context.pipeline.client.login.user));
  if (query.limit != INT64_MAX) return SyntaxError();
  return MakeSpanning<OpenOnShards>(context, query);
}

NewSpanning NewSpanningNext(const SpanningContext& context) {
  const Arguments args = ArgumentsOf(context);
  if (args.size() > 4 || (args.size() == 4 && !protocol::Is(args[3], "keep"))) return SyntaxError();
  RETURN_IF_ERROR(ParseIntegerArgument(args[1]));
  ASSIGN_OR_RETURN(const std::int64_t limit, ParsePageSize(args[2]));
  ASSIGN_OR_RETURN(std::unique_ptr<TakenScan> taken, TakenScan::Of(context));
  return MakeSpanning<NextOfShards>(context, std::move(taken), limit);
}

NewSpanning NewSpanningClose(const SpanningContext& context) {
  ASSIGN_OR_RETURN(const std::int64_t number, ParseIntegerArgument(ArgumentsOf(context)[1]));
  return MakeSpanning<CloseOnShards>(context.pipeline.client.scans->Close(number));
}

NewSpanning NewSpanningStored(const SpanningContext& context) {
  const Arguments args = ArgumentsOf(context);
  if (args.size() == 2 && protocol::Is(args[1], "scripts")) return NewAnyShardHas(context);
  if (args.size() == 2 && protocol::Is(args[1], "receipts")) return NewSumOverKeys(context);
  // Every shard has all libraries, so the first one answers.
  if (args.size() == 2 && protocol::Is(args[1], "libraries"))
    return std::unique_ptr<SpanningCommand>();
  if (args.size() < 3 || args.size() > 6) return SyntaxError();
  std::optional<std::int64_t> part;
  if (args.size() == 5) {
    if (!protocol::Is(args[2], "receipts")) return SyntaxError();
    ASSIGN_OR_RETURN(part, ParseIntegerArgument(args[3]));
    if (*part < 0) return InvalidArgument("invalid part");
  }
  ASSIGN_OR_RETURN(const std::unique_ptr<TakenScan> taken, TakenScan::Of(context));
  const OpenScans::Scan& scan = taken->scan();
  std::vector<std::string_view> forwarded(args.begin() + 2, args.end());
  std::optional<cluster::Slot> slot;
  if (!part) {
    slot = context.view.layout.SlotOf(scan.database, args[2]);
  } else if (*part < std::ssize(scan.shards->parts)) {
    slot = scan.shards->parts[static_cast<std::size_t>(*part)].slots.first;
    forwarded[1] = "0";
  }
  NewSpanning stored = MakeSpanning<StoredOnShard>(context, scan, slot, std::move(forwarded));
  taken->PutBack(context.service.clock.MonotonicNanos());
  return stored;
}

}  // namespace beachdb::service
