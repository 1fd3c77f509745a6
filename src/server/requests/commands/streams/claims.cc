// XCLAIM and XAUTOCLAIM, which transfer pending entries to another consumer.
#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/try.h"
#include "commands/option_parser.h"
#include "commands/streams/stream_commands.h"
#include "commands/streams/stream_steps.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

struct ClaimOptions {
  std::int64_t idle_ms_min = 0;
  std::uint64_t delivered_at_ms = 0;
  std::int64_t deliveries = -1;  // If it is negative, a claim counts as one more delivery.
  bool ids_only = false;
  bool creates_pending = false;
  types::StreamId last_delivered;
};

// Claims entries for the consumer in argument 3, and writes them to the reply as one array.
class Claimer {
 public:
  Claimer(Call& call, const types::Stream& stream, types::StreamGroup& group,
          const ClaimOptions& options)
      : call_(call), stream_(stream), group_(group), options_(options), mark_(call.reply.mark()) {}

  std::uint64_t claimed() const { return claimed_; }
  bool IsIdleEnough(const types::PendingEntry& entry) const {
    return entry.is_released ||
           std::cmp_greater_equal(MsSince(call_, entry.delivered_at_ms), options_.idle_ms_min);
  }

  Status Begin() {
    ASSIGN_OR_RETURN(consumer_, OpenConsumer(call_, call_.args[1], group_, call_.args[3]));
    return OkStatus();
  }
  // REQUIRES: the stream contains the entry.
  Status Claim(const types::PendingEntry& entry) {
    const std::uint64_t deliveries = options_.deliveries >= 0
                                         ? static_cast<std::uint64_t>(options_.deliveries)
                                         : entry.deliveries + (options_.ids_only ? 0 : 1);
    RETURN_IF_ERROR(
        group_.Assign({entry.id, consumer_->name, options_.delivered_at_ms, deliveries}));
    if (options_.ids_only) {
      ++claimed_;
      return Call::Replied(WriteStreamId(call_.reply, entry.id));
    }
    ASSIGN_OR_RETURN(const std::uint64_t written,
                     WriteStreamEntries(call_, stream_, {entry.id, entry.id}, 1));
    claimed_ += written;
    return OkStatus();
  }
  Status Finish() {
    call_.reply.EncloseSince(mark_, claimed_);
    if (claimed_ == 0) {
      NoteEmptyPoll(call_, *consumer_);
    } else {
      consumer_->active_at_ms = consumer_->seen_at_ms = NowMs(call_);
    }
    return group_.Save();
  }

 private:
  Call& call_;
  const types::Stream& stream_;
  types::StreamGroup& group_;
  const ClaimOptions& options_;
  const std::size_t mark_;
  types::StreamConsumer* consumer_ = nullptr;
  std::uint64_t claimed_ = 0;
};

// Parses the options of XCLAIM, which start at argument `first`.
Status ParseClaimOptions(const Call& call, std::size_t first, ClaimOptions& parsed) {
  const std::int64_t now_ms = call.now_ms();
  std::int64_t at_ms = now_ms;
  for (OptionParser options(call.args, first); !options.done();) {
    if (options.TakeFlag("force")) {
      parsed.creates_pending = true;
    } else if (options.TakeFlag("justid")) {
      parsed.ids_only = true;
    } else if (options.TakeValue("idle")) {
      ASSIGN_OR_RETURN(const std::int64_t idle_ms,
                       ParseIntegerOr(options.value(), "Invalid IDLE option argument for XCLAIM"));
      at_ms = now_ms - std::max<std::int64_t>(idle_ms, 0);
    } else if (options.TakeValue("time")) {
      ASSIGN_OR_RETURN(at_ms,
                       ParseIntegerOr(options.value(), "Invalid TIME option argument for XCLAIM"));
    } else if (options.TakeValue("retrycount")) {
      ASSIGN_OR_RETURN(
          parsed.deliveries,
          ParseIntegerOr(options.value(), "Invalid RETRYCOUNT option argument for XCLAIM"));
    } else if (options.TakeValue("lastid")) {
      ASSIGN_OR_RETURN(parsed.last_delivered, ParseStreamId(options.value()));
    } else {
      return InvalidArgument(
          fmt::format("Unrecognized XCLAIM option '{}'", NameInError(options.Peek())));
    }
  }
  // The client's clock may differ from the server's, so an impossible time is not an error.
  parsed.delivered_at_ms = static_cast<std::uint64_t>(at_ms < 0 || at_ms > now_ms ? now_ms : at_ms);
  return OkStatus();
}

}  // namespace

Status XClaim(Call& call) {
  constexpr std::size_t kFirstId = 5;
  ASSIGN_OR_RETURN(types::Stream stream, OpenStream(call, 1));
  ASSIGN_OR_RETURN(types::StreamGroup group, OpenGroup(stream, call.args[2]));
  ClaimOptions options;
  ASSIGN_OR_RETURN(options.idle_ms_min,
                   ParseIntegerOr(call.args[4], "Invalid min-idle-time argument for XCLAIM"));
  std::size_t ids_end = kFirstId;
  while (ids_end < call.args.size() && ParseStreamId(call.args[ids_end]).ok()) ++ids_end;
  RETURN_IF_ERROR(ParseClaimOptions(call, ids_end, options));
  group.last_delivered = std::max(group.last_delivered, options.last_delivered);

  Claimer claimer(call, stream, group, options);
  RETURN_IF_ERROR(claimer.Begin());
  for (std::size_t i = kFirstId; i < ids_end; ++i) {
    ASSIGN_OR_RETURN(const types::StreamId id, ParseStreamId(call.args[i]));
    ASSIGN_OR_RETURN(const bool exists, stream.Contains(id));
    if (!exists) {
      RETURN_IF_ERROR(group.Acknowledge(id));
      continue;
    }
    ASSIGN_OR_RETURN(const std::optional<types::PendingEntry> pending, group.FindPending(id));
    if (pending ? claimer.IsIdleEnough(*pending) : options.creates_pending)
      RETURN_IF_ERROR(claimer.Claim(pending.value_or(types::PendingEntry{id, {}})));
  }
  // With FORCE, IDLE or TIME, an entry can become idle sooner than a blocked reader expects.
  if (group.has_queue()) call.shard().waiters.NoteGroupMoved(call.args[1]);
  return claimer.Finish();
}

Status XAutoClaim(Call& call) {
  constexpr std::int64_t kAttemptsPerEntry = 10, kCountMax = INT64_MAX / 16;
  ClaimOptions options;
  options.delivered_at_ms = NowMs(call);
  ASSIGN_OR_RETURN(options.idle_ms_min,
                   ParseIntegerOr(call.args[4], "Invalid min-idle-time argument for XAUTOCLAIM"));
  ASSIGN_OR_RETURN(const types::StreamRange range, ParseStreamRange(call.args[5], "+"));
  std::int64_t count = 100;
  for (OptionParser parser(call.args, 6); !parser.done();) {
    if (parser.TakeValue("count")) {
      count = protocol::ParseInteger(parser.value()).value_or(0);
      if (count < 1 || count > kCountMax) return InvalidArgument("COUNT must be > 0");
    } else if (parser.TakeFlag("justid")) {
      options.ids_only = true;
    } else {
      return SyntaxError();
    }
  }
  ASSIGN_OR_RETURN(types::Stream stream, OpenStream(call, 1));
  ASSIGN_OR_RETURN(types::StreamGroup group, OpenGroup(stream, call.args[2]));

  const std::size_t mark = call.reply.mark();
  Claimer claimer(call, stream, group, options);
  RETURN_IF_ERROR(claimer.Begin());
  std::int64_t attempts = count * kAttemptsPerEntry;
  std::vector<types::StreamId> dropped;
  types::StreamId cursor;
  DeliveryBudget budget(call);
  RETURN_IF_ERROR(group.VisitPending(
      range, ScanOrder::kForward, [&](const types::PendingEntry& entry) -> Result<bool> {
        if (attempts-- == 0 || std::cmp_equal(claimer.claimed() + dropped.size(), count) ||
            budget.is_spent()) {
          cursor = entry.id;
          return false;
        }
        ASSIGN_OR_RETURN(const bool exists, stream.Contains(entry.id));
        if (!exists) {
          RETURN_IF_ERROR(call.records().Hold(2 * sizeof entry.id));
          dropped.push_back(entry.id);
          RETURN_IF_ERROR(group.Acknowledge(entry.id));
        } else if (claimer.IsIdleEnough(entry)) {
          RETURN_IF_ERROR(claimer.Claim(entry));
        }
        budget.NoteEntry(call.args[3]);
        return true;
      }));
  RETURN_IF_ERROR(claimer.Finish());
  const std::size_t end = call.reply.mark();
  WriteStreamId(call.reply.Array(3), cursor).MoveBefore(mark, end);
  call.reply.Array(dropped.size());
  for (const types::StreamId id : dropped) WriteStreamId(call.reply, id);
  return OkStatus();
}

}  // namespace beachdb::service
