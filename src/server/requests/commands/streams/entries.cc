// The commands that add, remove and list the entries of a stream.
#include <algorithm>
#include <optional>

#include "base/try.h"
#include "commands/option_parser.h"
#include "commands/streams/producers.h"
#include "commands/streams/stream_commands.h"
#include "commands/streams/stream_steps.h"
#include "commands/work_discount.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

// The ID argument of XADD. The server chooses the parts that are missing.
struct WantedId {
  std::optional<std::uint64_t> ms;
  std::optional<std::uint64_t> sequence;
};

// The options that XADD and XTRIM share.
class TrimOptions {
 public:
  // Consumes one option, and returns false if the next argument does not start one.
  Result<bool> Take(const Call& call, OptionParser& options) {
    if (TakeReferencePolicy(options, policy_)) return true;
    if (options.TakeValue("limit")) {
      ASSIGN_OR_RETURN(limit_, call.Integer(options.index()));
      if (*limit_ < 0) return InvalidArgument("The LIMIT argument must be >= 0.");
      return true;
    }
    const bool by_length = options.TakeValue("maxlen");
    if (!by_length && !options.TakeValue("minid")) return false;
    if (trim_) {
      return InvalidArgument(
          "syntax error, MAXLEN and MINID options at the same time are not compatible");
    }
    types::StreamTrim& trim = trim_.emplace();
    if (!options.done() && (options.value() == "~" || options.value() == "=")) {
      trim.is_approximate = options.value() == "~";
      options.Skip();
    }
    if (!by_length) {
      ASSIGN_OR_RETURN(trim.min_id, ParseStreamId(options.value()));
      return true;
    }
    ASSIGN_OR_RETURN(const std::int64_t length, call.Integer(options.index()));
    if (length < 0) return InvalidArgument("The MAXLEN argument must be >= 0.");
    trim.max_length = static_cast<std::uint64_t>(length);
    return true;
  }

  // Checks the combination of the options. Returns nullopt if they ask for no trimming.
  Result<std::optional<types::StreamTrim>> Finish(const Call& call) {
    constexpr std::int64_t kDefaultLimit = 100 * types::Stream::kBlockEntries;
    if (!trim_ && limit_.value_or(0) != 0) {
      return InvalidArgument(
          "syntax error, LIMIT cannot be used without specifying a trimming strategy");
    }
    if (!trim_ && call.command.spec->name == "xtrim")
      return InvalidArgument("syntax error, XTRIM must be called with a trimming strategy");
    if (limit_ && !(trim_ && trim_->is_approximate))
      return InvalidArgument("syntax error, LIMIT cannot be used without the special ~ option");
    if (trim_ && limit_ != 0)
      trim_->limit = static_cast<std::uint64_t>(limit_.value_or(kDefaultLimit));
    if (trim_ && policy_) trim_->references = *policy_;
    return trim_;
  }

 private:
  std::optional<types::StreamTrim> trim_;
  std::optional<std::int64_t> limit_;
  std::optional<types::ReferencePolicy> policy_;
};

// A trim that failed would fail again as the backlog grows, so its scans count little.
Result<std::uint64_t> TrimStream(Call& call, types::Stream& stream, const types::StreamTrim& trim) {
  WorkDiscount discount(call, /*divisor=*/64);
  return stream.Trim(trim, [&discount] { discount.Apply(); });
}

Result<WantedId> ParseWantedId(std::string_view text) {
  if (text == "*") return WantedId();
  const bool any_sequence = text.ends_with("-*") && text.find('-') == text.size() - 2;
  if (any_sequence) text.remove_suffix(2);
  ASSIGN_OR_RETURN(const types::StreamId id, ParseStreamId(text));
  return WantedId{id.ms, any_sequence ? std::nullopt : std::optional(id.sequence)};
}

Result<types::StreamId> ChooseId(const WantedId& wanted, types::StreamId last,
                                 std::uint64_t now_ms) {
  if (last == types::kMaxStreamId) {
    return InvalidArgument(
        "The stream has exhausted the last possible ID, unable to add more items");
  }
  if (!wanted.ms) return std::max(types::StreamId{now_ms, 0}, last.Next());
  const types::StreamId id{*wanted.ms,
                           wanted.sequence.value_or(*wanted.ms == last.ms ? last.sequence + 1 : 0)};
  if (id > last) return id;
  return InvalidArgument(
      "The ID specified in XADD is equal or smaller than the target stream top item");
}

Status ReplyStreamRange(Call& call, std::string_view start, std::string_view end, ScanOrder order) {
  ASSIGN_OR_RETURN(const types::StreamRange range, ParseStreamRange(start, end));
  std::int64_t count = INT64_MAX;
  for (OptionParser options(call.args, 4); !options.done();) {
    if (!options.TakeValue("count")) return SyntaxError();
    ASSIGN_OR_RETURN(count, call.Integer(options.index()));
  }
  ASSIGN_OR_RETURN(const types::Stream stream, OpenStream(call, 1));
  if (!stream.collection().is_stored()) return Call::Replied(call.reply.Array(0));
  if (count <= 0) return Call::Replied(call.reply.NullArray());
  const std::size_t mark = call.reply.mark();
  ASSIGN_OR_RETURN(
      const std::uint64_t written,
      WriteStreamEntries(call, stream, range, static_cast<std::uint64_t>(count), order));
  call.reply.EncloseSince(mark, written);
  return OkStatus();
}

}  // namespace

Status XAdd(Call& call) {
  TrimOptions trim_options;
  IdempotentAdd idempotent(call);
  bool may_create = true;
  std::optional<WantedId> wanted;
  OptionParser options(call.args, 2);
  while (!wanted && !options.done()) {
    ASSIGN_OR_RETURN(const bool is_trim_option, trim_options.Take(call, options));
    if (is_trim_option) continue;
    ASSIGN_OR_RETURN(const bool is_producer_option, idempotent.Take(options));
    if (is_producer_option) continue;
    if (options.TakeFlag("nomkstream")) {
      may_create = false;
    } else {
      ASSIGN_OR_RETURN(wanted, ParseWantedId(options.Peek()));
      RETURN_IF_ERROR(idempotent.TakeId(options.Peek()));
      options.Skip();
    }
  }
  ASSIGN_OR_RETURN(const std::optional<types::StreamTrim> trim, trim_options.Finish(call));
  const Arguments fields = call.args.subspan(options.index() + 1);
  if (!wanted || fields.empty() || fields.size() % 2 != 0) return WrongArity("xadd");
  if (wanted->ms == 0u && wanted->sequence == 0u)
    return InvalidArgument("The ID specified in XADD must be greater than 0-0");

  ASSIGN_OR_RETURN(types::Stream stream, OpenStream(call, 1));
  if (!may_create && !stream.collection().is_stored()) return Call::Replied(call.reply.Null());
  ASSIGN_OR_RETURN(const bool is_duplicate, idempotent.ReplyIfDuplicate(stream, fields));
  if (is_duplicate) return OkStatus();
  ASSIGN_OR_RETURN(const types::StreamId id, ChooseId(*wanted, stream.last_id(), NowMs(call)));
  RETURN_IF_ERROR(stream.Append({id, fields}));
  RETURN_IF_ERROR(idempotent.Remember(stream, id));
  std::uint64_t trimmed = 0;
  if (trim) {
    ASSIGN_OR_RETURN(trimmed, TrimStream(call, stream, *trim));
  }
  RETURN_IF_ERROR(stream.Save());
  RETURN_IF_ERROR(call.Notify(kStreamEvent, "xadd", call.args[1]));
  if (trimmed > 0) RETURN_IF_ERROR(call.Notify(kStreamEvent, "xtrim", call.args[1]));
  return Call::Replied(WriteStreamId(call.reply, id));
}

Status XTrim(Call& call) {
  TrimOptions trim_options;
  for (OptionParser options(call.args, 2); !options.done();) {
    ASSIGN_OR_RETURN(const bool is_trim_option, trim_options.Take(call, options));
    if (!is_trim_option) return SyntaxError();
  }
  ASSIGN_OR_RETURN(const std::optional<types::StreamTrim> trim, trim_options.Finish(call));
  ASSIGN_OR_RETURN(types::Stream stream, OpenStream(call, 1));
  ASSIGN_OR_RETURN(const std::uint64_t trimmed, TrimStream(call, stream, *trim));
  if (trimmed > 0) {
    RETURN_IF_ERROR(stream.Save());
    RETURN_IF_ERROR(call.Notify(kStreamEvent, "xtrim", call.args[1]));
  }
  return Call::Replied(WriteUnsigned(call.reply, trimmed));
}

Status XDel(Call& call) {
  ASSIGN_OR_RETURN(types::Stream stream, OpenStream(call, 1));
  if (!stream.collection().is_stored()) return call.ReplyInteger(0);
  std::int64_t deleted = 0;
  for (const std::string_view text : call.args.subspan(2)) {
    ASSIGN_OR_RETURN(const types::StreamId id, ParseStreamId(text));
    ASSIGN_OR_RETURN(const bool existed, stream.Erase(id));
    deleted += existed ? 1 : 0;
  }
  if (deleted > 0) {
    RETURN_IF_ERROR(stream.Save());
    RETURN_IF_ERROR(call.Notify(kStreamEvent, "xdel", call.args[1]));
  }
  return call.ReplyInteger(deleted);
}

Status XLen(Call& call) {
  ASSIGN_OR_RETURN(const types::Collection stream, call.Open(1, types::Type::kStream));
  return Call::Replied(WriteUnsigned(call.reply, stream.metadata.count));
}

Status XRange(Call& call) {
  return ReplyStreamRange(call, call.args[2], call.args[3], ScanOrder::kForward);
}

Status XRevRange(Call& call) {
  return ReplyStreamRange(call, call.args[3], call.args[2], ScanOrder::kReverse);
}

Status XSetId(Call& call) {
  ASSIGN_OR_RETURN(const types::StreamId id, ParseStreamId(call.args[2]));
  std::optional<std::uint64_t> added;
  types::StreamId max_deleted;
  for (OptionParser options(call.args, 3); !options.done();) {
    if (options.TakeValue("entriesadded")) {
      ASSIGN_OR_RETURN(const std::int64_t number, call.Integer(options.index()));
      if (number < 0) return InvalidArgument("entries_added must be positive");
      added = static_cast<std::uint64_t>(number);
    } else if (options.TakeValue("maxdeletedid")) {
      ASSIGN_OR_RETURN(max_deleted, ParseStreamId(options.value()));
      if (id < max_deleted) {
        return InvalidArgument(
            "The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
      }
    } else {
      return SyntaxError();
    }
  }
  ASSIGN_OR_RETURN(types::Stream stream, OpenStream(call, 1));
  if (!stream.collection().is_stored()) return InvalidArgument("no such key");
  const types::StreamCounters old = stream.counters();
  if (id < old.max_deleted_id) {
    return InvalidArgument(
        "The ID specified in XSETID is smaller than current max_deleted_entry_id");
  }
  ASSIGN_OR_RETURN(const types::StreamId newest, stream.NewestId());
  if (id < newest)
    return InvalidArgument("The ID specified in XSETID is smaller than the target stream top item");
  if (added && *added < stream.size()) {
    return InvalidArgument(
        "The entries_added specified in XSETID is smaller than the target stream length");
  }
  if (max_deleted == types::kMinStreamId) max_deleted = old.max_deleted_id;
  RETURN_IF_ERROR(stream.SetCounters({id, max_deleted, added.value_or(old.entries_added)}));
  RETURN_IF_ERROR(stream.Save());
  RETURN_IF_ERROR(call.Notify(kStreamEvent, "xsetid", call.args[1]));
  return call.ReplyOk();
}

}  // namespace beachdb::service
