// XREAD and XREADGROUP, which read several streams and can wait for new entries.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "commands/option_parser.h"
#include "commands/streams/stream_commands.h"
#include "commands/streams/stream_steps.h"
#include "service/errors.h"
#include "service/keyspace.h"
#include "service/write/wait.h"

namespace beachdb::service {
namespace {

// Implements the option CLAIM of XREADGROUP, which delivers idle pending entries before new ones.
// One object serves all streams of one run of the command.
class IdleClaims {
 public:
  IdleClaims(Call& call, std::uint64_t idle_ms_min);

  // Returns whether Deliver may find an entry now. It also notes from when on that holds, so a
  // command that blocks must have called it for the final state of each group.
  Result<bool> Poll(const types::StreamGroup& group);
  // Assigns up to `count` idle entries to the consumer, writes them to the reply, and returns their
  // number.
  Result<std::uint64_t> Deliver(const types::Stream& stream, types::StreamGroup& group,
                                std::string_view consumer, std::uint64_t count,
                                DeliveryBudget& budget);
  // Makes the blocked command run again when an entry may have become idle.
  void AddTo(WaitFor& wanted) const;

 private:
  Call& call_;
  const std::uint64_t idle_ms_min_;
  // A waiter can write without finding an entry, to tidy a queue. It then pauses until this time,
  // which is its memo. Otherwise a disk that refuses the write would keep the sequencer busy.
  std::uint64_t paused_until_ms_ = 0;
  bool has_searched_ = false;
  std::uint64_t next_idle_at_ms_ = kForever;
};

IdleClaims::IdleClaims(Call& call, std::uint64_t idle_ms_min)
    : call_(call), idle_ms_min_(idle_ms_min) {
  if (call.wait_memo().size() == sizeof paused_until_ms_)
    paused_until_ms_ = types::ReadBigEndian(call.wait_memo());
}

Result<bool> IdleClaims::Poll(const types::StreamGroup& group) {
  ASSIGN_OR_RETURN(const std::optional<std::uint64_t> earliest_ms, group.EarliestDeliveryMs());
  if (!earliest_ms) return false;
  const std::uint64_t idle_at_ms = *earliest_ms + idle_ms_min_;
  next_idle_at_ms_ = std::min(next_idle_at_ms_, idle_at_ms);
  return std::max(idle_at_ms, paused_until_ms_) <= NowMs(call_);
}

Result<std::uint64_t> IdleClaims::Deliver(const types::Stream& stream, types::StreamGroup& group,
                                          std::string_view consumer, std::uint64_t count,
                                          DeliveryBudget& budget) {
  const std::uint64_t now_ms = NowMs(call_);
  std::uint64_t claimed = 0;
  if (idle_ms_min_ > now_ms) return claimed;
  has_searched_ = true;
  const auto claim = [&](const types::PendingEntry& pending) -> Result<bool> {
    const auto write = [&](const types::StreamEntry& entry) -> Result<bool> {
      WriteStreamEntry(call_.reply, entry, /*further_items=*/2);
      WriteUnsigned(call_.reply, MsSince(call_, pending.delivered_at_ms));
      WriteUnsigned(call_.reply, pending.deliveries);
      return false;
    };
    RETURN_IF_ERROR(stream.Visit({pending.id, pending.id}, ScanOrder::kForward, write));
    RETURN_IF_ERROR(
        group.Assign({pending.id, std::string(consumer), now_ms, pending.deliveries + 1}));
    budget.NoteEntry(consumer);
    return ++claimed < count && !budget.is_spent();
  };
  RETURN_IF_ERROR(group.VisitIdle(now_ms - idle_ms_min_, claim));
  return claimed;
}

void IdleClaims::AddTo(WaitFor& wanted) const {
  constexpr std::uint64_t kPauseMs = 50;
  const bool pauses = has_searched_ && !call_.wait_memo().empty();
  const std::uint64_t until_ms = pauses ? NowMs(call_) + kPauseMs : paused_until_ms_;
  wanted.memo = types::BigEndian(until_ms);
  wanted.retry_at_ms = std::max(next_idle_at_ms_, until_ms);
}

struct StreamReadOptions {
  std::size_t first_key = 0;
  std::size_t keys = 0;  // The ID for the key in argument i is in argument i + keys.
  std::uint64_t count = UINT64_MAX;
  bool blocks = false;
  bool needs_ack = true;
  std::optional<std::uint64_t> claim_idle_ms;
  std::optional<std::string_view> group;
  std::string_view consumer;
};

Status CheckBlockTimeout(const Call& call, std::string_view text) {
  ASSIGN_OR_RETURN(const std::int64_t ms,
                   ParseIntegerOr(text, "timeout is not an integer or out of range"));
  if (ms < 0) return InvalidArgument("timeout is negative");
  return ms > INT64_MAX - call.now_ms() ? InvalidArgument("timeout is out of range") : OkStatus();
}

Result<std::uint64_t> ParseClaimIdleTime(std::string_view text) {
  ASSIGN_OR_RETURN(const std::int64_t ms,
                   ParseIntegerOr(text, "min-idle-time is not an integer or out of range"));
  if (ms < 0) return InvalidArgument("min-idle-time must be a positive integer");
  return static_cast<std::uint64_t>(ms);
}

Error OnlyInGroupRead(std::string_view option) {
  return InvalidArgument(fmt::format(
      "The {} option is only supported by XREADGROUP. You called XREAD instead.", option));
}

Result<StreamReadOptions> ParseStreamReadOptions(const Call& call) {
  const std::string_view command = call.command.spec->name;
  const bool has_group = command == "xreadgroup";
  StreamReadOptions parsed;
  OptionParser options(call.args, 1);
  while (!options.TakeValue("streams")) {
    if (options.TakeValue("block")) {
      RETURN_IF_ERROR(CheckBlockTimeout(call, options.value()));
      parsed.blocks = true;
    } else if (options.TakeValue("count")) {
      ASSIGN_OR_RETURN(const std::int64_t count, call.Integer(options.index()));
      parsed.count = count > 0 ? static_cast<std::uint64_t>(count) : UINT64_MAX;
    } else if (options.Take("group", 2)) {
      if (!has_group) return OnlyInGroupRead("GROUP");
      parsed.group = call.args[options.index() - 1];
      parsed.consumer = options.value();
    } else if (options.TakeValue("claim")) {
      if (!has_group) return OnlyInGroupRead("CLAIM");
      ASSIGN_OR_RETURN(parsed.claim_idle_ms, ParseClaimIdleTime(options.value()));
    } else if (options.TakeFlag("noack")) {
      if (!has_group) return OnlyInGroupRead("NOACK");
      parsed.needs_ack = false;
    } else {
      return SyntaxError();
    }
  }
  parsed.first_key = options.index();
  parsed.keys = (call.args.size() - parsed.first_key) / 2;
  if (parsed.first_key + 2 * parsed.keys != call.args.size()) {
    return InvalidArgument(fmt::format(
        "Unbalanced '{}' list of streams: for each stream key an ID or '{}' must be specified.",
        command, has_group ? '>' : '$'));
  }
  if (has_group && !parsed.group) return InvalidArgument("Missing GROUP option for XREADGROUP");
  return parsed;
}

// Builds the reply, which is a map from keys to entries in RESP3 and an array of pairs otherwise.
class StreamsReply {
 public:
  explicit StreamsReply(protocol::Reply& reply)
      : reply_(reply), begin_(reply.mark()), stream_begin_(begin_) {}

  bool empty() const { return streams_ == 0; }
  // Assigns the `entries` entries that were written since the previous call to `key`.
  void EndStream(std::string_view key, std::uint64_t entries) {
    const std::size_t end = reply_.mark();
    if (!is_map()) reply_.Array(2);
    reply_.Bytes(ClientKey(key)).Array(entries);
    reply_.MoveBefore(stream_begin_, end);
    stream_begin_ = reply_.mark();
    ++streams_;
  }
  Status Finish() {
    if (empty()) return Call::Replied(reply_.NullArray());
    const std::size_t end = reply_.mark();
    is_map() ? reply_.Map(streams_) : reply_.Array(streams_);
    reply_.MoveBefore(begin_, end);
    return OkStatus();
  }

 private:
  bool is_map() const { return reply_.dialect() == protocol::Dialect::kResp3; }

  protocol::Reply& reply_;
  const std::size_t begin_;
  std::size_t stream_begin_;
  std::size_t streams_ = 0;
};

// Returns the ID after which XREAD starts for the argument `text`.
Result<types::StreamId> ResolveReadId(const types::Stream& stream, std::string_view text) {
  if (text == ">") {
    return InvalidArgument(
        "The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
        "<consumer> option.");
  }
  if (text == "$" || (text == "+" && stream.size() == 0)) return stream.last_id();
  if (text != "+") return ParseStreamId(text);
  ASSIGN_OR_RETURN(const types::StreamId newest, stream.NewestId());
  return newest.Previous();
}

Result<bool> HasEntryAfter(const types::Stream& stream, types::StreamId id) {
  if (stream.size() == 0 || id >= stream.last_id()) return false;
  ASSIGN_OR_RETURN(bool found, stream.Contains(stream.last_id()));
  if (found) return true;
  RETURN_IF_ERROR(stream.Visit(IdsAfter(id), ScanOrder::kForward,
                               [&found](const types::StreamEntry&) -> Result<bool> {
                                 found = true;
                                 return false;
                               }));
  return found;
}

// Writes the entries that the group has not delivered yet, after `claimed` others. Returns the
// number of both together.
Result<std::uint64_t> DeliverNewEntries(Call& call, const StreamReadOptions& options,
                                        const types::Stream& stream, types::StreamGroup& group,
                                        std::uint64_t claimed, DeliveryBudget& budget) {
  if (claimed == options.count || (claimed > 0 && budget.is_spent())) return claimed;
  std::uint64_t delivered = claimed;
  types::PendingEntry pending{{}, std::string(options.consumer), NowMs(call)};
  RETURN_IF_ERROR(stream.Visit(IdsAfter(group.last_delivered), ScanOrder::kForward,
                               [&](const types::StreamEntry& entry) -> Result<bool> {
                                 // With CLAIM, each entry has an idle time and a count of
                                 // deliveries.
                                 WriteStreamEntry(call.reply, entry, options.claim_idle_ms ? 2 : 0);
                                 if (options.claim_idle_ms) call.reply.Integer(0).Integer(0);
                                 group.Advance(entry.id);
                                 pending.id = entry.id;
                                 if (options.needs_ack) RETURN_IF_ERROR(group.Assign(pending));
                                 budget.NoteEntry(options.consumer);
                                 return ++delivered < options.count && !budget.is_spent();
                               }));
  return delivered;
}

// Writes the consumer's pending entries above `after`, and returns their number.
Result<std::uint64_t> DeliverAgain(Call& call, const StreamReadOptions& options,
                                   const types::Stream& stream, types::StreamGroup& group,
                                   const types::StreamConsumer& consumer, types::StreamId after,
                                   DeliveryBudget& budget) {
  std::uint64_t delivered = 0;
  RETURN_IF_ERROR(group.VisitPendingOf(
      consumer, IdsAfter(after), [&](const types::PendingEntry& pending) -> Result<bool> {
        const types::StreamId id = pending.id;
        ASSIGN_OR_RETURN(const std::uint64_t found, WriteStreamEntries(call, stream, {id, id}, 1));
        if (found == 0) {
          WriteStreamId(call.reply.Array(2), id).NullArray();
        } else {
          RETURN_IF_ERROR(
              group.Assign({id, pending.consumer, NowMs(call), pending.deliveries + 1}));
        }
        budget.NoteEntry(options.consumer);
        return ++delivered < options.count && !budget.is_spent();
      }));
  return delivered;
}

// Returns the ID after which XREADGROUP reads pending entries, or nullopt if it reads new ones.
Result<std::optional<types::StreamId>> ParseGroupReadId(std::string_view text) {
  std::optional<types::StreamId> after;
  if (text == ">") return after;
  if (text == "$" || text == "+") {
    return InvalidArgument(fmt::format(
        "The {0} ID is meaningless in the context of XREADGROUP: you want to read the history of "
        "this consumer by specifying a proper ID, or use the > ID to get new messages. The {0} ID "
        "would just return an empty result set.",
        text));
  }
  ASSIGN_OR_RETURN(after, ParseStreamId(text));
  return after;
}

// Runs XREADGROUP for the key in argument i. It delivers one entry even if the budget is spent.
Status ReadForGroup(Call& call, const StreamReadOptions& options, std::size_t i,
                    StreamsReply& reply, DeliveryBudget& budget,
                    std::optional<IdleClaims>& claims) {
  ASSIGN_OR_RETURN(types::Stream stream, OpenStream(call, i));
  ASSIGN_OR_RETURN(types::StreamGroup group,
                   OpenGroup(stream, *options.group, " in XREADGROUP with GROUP option"));
  ASSIGN_OR_RETURN(const auto after, ParseGroupReadId(call.args[i + options.keys]));
  // A waiter that finds nothing must not write, because each write needs a sync.
  if (!call.wait_memo().empty()) {
    ASSIGN_OR_RETURN(const bool has_new, HasEntryAfter(stream, group.last_delivered));
    ASSIGN_OR_RETURN(const bool has_idle, claims ? claims->Poll(group) : false);
    if (!has_new && !has_idle) return OkStatus();
  }
  ASSIGN_OR_RETURN(types::StreamConsumer* const consumer,
                   OpenConsumer(call, call.args[i], group, options.consumer));
  std::uint64_t claimed = 0;
  if (claims && !after) {
    ASSIGN_OR_RETURN(claimed,
                     claims->Deliver(stream, group, options.consumer, options.count, budget));
  }
  ASSIGN_OR_RETURN(const std::uint64_t delivered,
                   after ? DeliverAgain(call, options, stream, group, *consumer, *after, budget)
                         : DeliverNewEntries(call, options, stream, group, claimed, budget));
  if (after || delivered > 0) reply.EndStream(call.args[i], delivered);
  if (delivered == 0) {
    NoteEmptyPoll(call, *consumer);
    if (claims && options.blocks) RETURN_IF_ERROR(claims->Poll(group));
  } else {
    consumer->seen_at_ms = NowMs(call);
    if (claimed > 0 || (!after && options.needs_ack)) consumer->active_at_ms = NowMs(call);
  }
  return group.Save();
}

}  // namespace

// While the command waits, its memo holds the ID after which it reads each stream.
Status XRead(Call& call) {
  ASSIGN_OR_RETURN(const StreamReadOptions options, ParseStreamReadOptions(call));
  const std::string_view old_memo = call.wait_memo();
  const bool has_waited = old_memo.size() == options.keys * types::kStreamIdKeySize;
  std::string memo;
  StreamsReply reply(call.reply);
  for (std::size_t k = 0; k < options.keys && !call.reply.overflowed(); ++k) {
    const std::size_t i = options.first_key + k;
    ASSIGN_OR_RETURN(Found value, call.Inspect(i));
    // A waiter ignores a key that has meanwhile been replaced by another type.
    if (has_waited && value &&
        !(value->is_metadata && types::TypeOfMetadata(value->bytes) == types::Type::kStream))
      value.reset();
    ASSIGN_OR_RETURN(types::Collection collection,
                     call.Open(call.args[i], value, types::Type::kStream));
    ASSIGN_OR_RETURN(const types::Stream stream, types::Stream::Open(std::move(collection)));
    types::StreamId after;
    if (has_waited) {
      after = types::ReadStreamId(old_memo.substr(k * types::kStreamIdKeySize));
    } else {
      ASSIGN_OR_RETURN(after, ResolveReadId(stream, call.args[i + options.keys]));
    }
    if (options.blocks) memo = types::WithStreamId(std::move(memo), after);
    ASSIGN_OR_RETURN(const std::uint64_t written,
                     WriteStreamEntries(call, stream, IdsAfter(after), options.count));
    if (written > 0) reply.EndStream(call.args[i], written);
  }
  if (!reply.empty() || !options.blocks || call.reply.overflowed()) return reply.Finish();
  return call.Block({.type = types::Type::kStream, .memo = std::move(memo)});
}

// Without CLAIM, the memo of this command only records that it has waited.
Status XReadGroup(Call& call) {
  ASSIGN_OR_RETURN(const StreamReadOptions options, ParseStreamReadOptions(call));
  StreamsReply reply(call.reply);
  DeliveryBudget budget(call);
  std::optional<IdleClaims> claims;
  if (options.claim_idle_ms) claims.emplace(call, *options.claim_idle_ms);
  for (std::size_t k = 0; k < options.keys; ++k)
    RETURN_IF_ERROR(ReadForGroup(call, options, options.first_key + k, reply, budget, claims));
  if (!reply.empty() || !options.blocks) return reply.Finish();
  WaitFor wanted{.type = types::Type::kStream, .or_removal = true, .memo = "waited"};
  if (claims) claims->AddTo(wanted);
  return call.Block(std::move(wanted));
}

}  // namespace beachdb::service
