// The sorted set commands that address members by name, and ZSCAN.
#include <cmath>
#include <optional>

#include "base/try.h"
#include "commands/collections.h"
#include "commands/option_parser.h"
#include "commands/sorted_sets/scores.h"
#include "commands/sorted_sets/sorted_set_commands.h"
#include "protocol/double_text.h"
#include "service/errors.h"
#include "types/member_cursor.h"

namespace beachdb::service::sorted_sets {
namespace {

struct AddOptions {
  bool only_new = false;
  bool only_existing = false;
  bool only_greater = false;
  bool only_less = false;
  bool counts_changes = false;
  bool increments = false;
  std::size_t first_score = 2;  // the index of the argument
};

Result<AddOptions> ParseAddOptions(const Call& call, AddOptions parsed) {
  for (OptionParser options(call.args, 2); !options.done(); ++parsed.first_score) {
    bool* const flag = options.TakeFlag("nx")     ? &parsed.only_new
                       : options.TakeFlag("xx")   ? &parsed.only_existing
                       : options.TakeFlag("gt")   ? &parsed.only_greater
                       : options.TakeFlag("lt")   ? &parsed.only_less
                       : options.TakeFlag("ch")   ? &parsed.counts_changes
                       : options.TakeFlag("incr") ? &parsed.increments
                                                  : nullptr;
    if (flag == nullptr) break;
    *flag = true;
  }
  const std::size_t rest = call.args.size() - parsed.first_score;
  if (rest == 0 || rest % 2 != 0) return SyntaxError();
  if (parsed.only_new && parsed.only_existing)
    return InvalidArgument("XX and NX options at the same time are not compatible");
  if (int{parsed.only_new} + int{parsed.only_greater} + int{parsed.only_less} > 1)
    return InvalidArgument("GT, LT, and/or NX options at the same time are not compatible");
  if (parsed.increments && rest > 2)
    return InvalidArgument("INCR option supports a single increment-element pair");
  return parsed;
}

struct AddTally {
  std::int64_t added = 0;
  std::int64_t updated = 0;
  std::optional<double> last_score;  // absent if the conditions have excluded every member
};

Status AddOrUpdate(types::SortedSet& set, const AddOptions& options, std::string_view member,
                   double score, AddTally& tally) {
  ASSIGN_OR_RETURN(const std::optional<double> old, set.Score(member));
  if (old ? options.only_new : options.only_existing) return OkStatus();
  if (!old) {
    ++tally.added;
    tally.last_score = score;
    return set.Add(member, score);
  }
  if (options.increments) score += *old;
  if (std::isnan(score)) return InvalidArgument("resulting score is not a number (NaN)");
  if ((options.only_greater && score <= *old) || (options.only_less && score >= *old))
    return OkStatus();
  tally.last_score = score;
  if (score == *old) return OkStatus();
  ++tally.updated;
  return set.Rescore(member, *old, score);
}

Status ReplyScore(Call& call, std::optional<double> score) {
  return Call::Replied(score ? call.reply.Double(protocol::DoubleText(*score).view())
                             : call.reply.Null());
}

Result<double> ScoreArgument(const Call& call, std::size_t i) {
  if (const std::optional<double> score = ParseScore(call.args[i])) return *score;
  return InvalidArgument("value is not a valid float");
}

Status AddMembers(Call& call, const AddOptions& defaults) {
  ASSIGN_OR_RETURN(const AddOptions options, ParseAddOptions(call, defaults));
  // An invalid score is reported before a wrong type.
  ASSIGN_OR_RETURN(double score, ScoreArgument(call, options.first_score));
  for (std::size_t i = options.first_score + 2; i < call.args.size(); i += 2)
    RETURN_IF_ERROR(ScoreArgument(call, i));
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(1, types::Type::kSortedSet));
  types::SortedSet set(collection);
  AddTally tally;
  for (std::size_t i = options.first_score; i < call.args.size(); i += 2) {
    if (i != options.first_score) {
      ASSIGN_OR_RETURN(score, ScoreArgument(call, i));
    }
    PrefetchFromArgument(call, collection, i + 1, {options.first_score + 1, 2});
    RETURN_IF_ERROR(AddOrUpdate(set, options, call.args[i + 1], score, tally));
  }
  if (tally.added + tally.updated > 0)
    RETURN_IF_ERROR(SaveAndNotify(call, set, options.increments ? "zincr" : "zadd"));
  if (options.increments) return ReplyScore(call, tally.last_score);
  return call.ReplyInteger(tally.added + (options.counts_changes ? tally.updated : 0));
}

Status ReplyRank(Call& call, ScanOrder order) {
  if (call.args.size() > 4) return WrongArity(call.command.spec->name);
  const bool with_score = call.args.size() == 4;
  if (with_score && !call.Is(3, "withscore")) return SyntaxError();
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(1, types::Type::kSortedSet));
  types::SortedSet set(collection);
  PrefetchFromArgument(call, collection, 2, {.end = 3});
  ASSIGN_OR_RETURN(const std::optional<double> score, set.Score(call.args[2]));
  if (!score) return Call::Replied(with_score ? call.reply.NullArray() : call.reply.Null());
  ASSIGN_OR_RETURN(const std::uint64_t below,
                   set.CountBelow(types::SortKey(types::CodeOfScore(*score), call.args[2])));
  if (with_score) call.reply.Array(2);
  call.reply.Integer(
      static_cast<std::int64_t>(order == ScanOrder::kForward ? below : set.size() - 1 - below));
  return with_score ? ReplyScore(call, score) : OkStatus();
}

}  // namespace

Status ZAdd(Call& call) { return AddMembers(call, {}); }

Status ZIncrBy(Call& call) { return AddMembers(call, {.increments = true}); }

Status ZRem(Call& call) {
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(1, types::Type::kSortedSet));
  types::SortedSet set(collection);
  const std::uint64_t old_size = set.size();
  TakenJobs* jobs = call.TakeJobs(collection);
  for (const std::string_view member : call.args.subspan(2)) {
    if (jobs != nullptr) {
      ASSIGN_OR_RETURN(const std::optional<double> score, set.Score(member));
      if (score && !jobs->Add(member, *score)) jobs = nullptr;
    }
    RETURN_IF_ERROR(set.Remove(member));
  }
  if (set.size() != old_size) RETURN_IF_ERROR(SaveAndNotify(call, set, "zrem"));
  return call.ReplyInteger(static_cast<std::int64_t>(old_size - set.size()));
}

Status ZCard(Call& call) {
  ASSIGN_OR_RETURN(const types::Collection collection, call.Open(1, types::Type::kSortedSet));
  return call.ReplyInteger(static_cast<std::int64_t>(collection.metadata.count));
}

Status ZScore(Call& call) {
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(1, types::Type::kSortedSet));
  const types::SortedSet set(collection);
  for (std::size_t i = 2; i < call.args.size(); ++i) {
    PrefetchFromArgument(call, collection, i);
    ASSIGN_OR_RETURN(const std::optional<double> score, set.Score(call.args[i]));
    RETURN_IF_ERROR(ReplyScore(call, score));
  }
  return OkStatus();
}

Status ZMScore(Call& call) {
  call.reply.Array(call.args.size() - 2);
  return ZScore(call);
}

Status ZRank(Call& call) { return ReplyRank(call, ScanOrder::kForward); }
Status ZRevRank(Call& call) { return ReplyRank(call, ScanOrder::kReverse); }

Status ZScan(Call& call) {
  ASSIGN_OR_RETURN(const std::uint64_t cursor, ParseCursor(call.args[2]));
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(1, types::Type::kSortedSet));
  const std::size_t mark = call.reply.mark();
  if (!collection.is_stored()) return FinishScanReply(call, mark, 0, 0);
  ASSIGN_OR_RETURN(const MemberScanOptions options, ParseMemberScanOptions(call, "noscores"));
  std::size_t values = 0;
  const auto reply = [&](std::string_view member, double score) -> Result<bool> {
    if (options.pattern) {
      ASSIGN_OR_RETURN(const bool matches, MatchesPattern(call, *options.pattern, member));
      if (!matches) return true;
    }
    call.reply.Bytes(member);
    if (!options.names_only) call.reply.Bytes(protocol::DoubleText(score).view());
    values += options.names_only ? 1 : 2;
    return true;
  };
  ASSIGN_OR_RETURN(const types::MemberCursor from,
                   types::MemberCursor::Parse(collection.metadata, cursor));
  ASSIGN_OR_RETURN(const std::uint64_t next,
                   types::SortedSet(collection).Scan(from.position(), options.count, reply));
  return FinishScanReply(call, mark, values, from.NumberFor(next));
}

}  // namespace beachdb::service::sorted_sets
