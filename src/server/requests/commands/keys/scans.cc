// Implements KEYS, SCAN and DBSIZE. KEYS and SCAN iterate in key order, read only the keys that
// start with the pattern's literal prefix, and skip keys that the user may not read.
#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "commands/collections.h"
#include "commands/keys/key_scan.h"
#include "commands/keys/pages.h"
#include "commands/sliced_glob.h"
#include "commands/table.h"
#include "routing/spanning_cursor.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/shared_key_count.h"
#include "types/hash/hash_expiry.h"

namespace beachdb::service {
namespace {

// The maximum length of a pattern, in bytes. It bounds the cost of matching, which in the worst
// case is the pattern's length times the key's length.
constexpr std::size_t kPatternMax = 4096;

// Returns the parts of `wanted` in which the user may read keys, sorted and disjoint.
std::vector<KeyRange> ReadableParts(const User& user, const KeyRange& wanted) {
  if (user.admin) return {wanted};
  std::vector<std::string> prefixes = user.reads;
  prefixes.insert(prefixes.end(), user.writes.begin(), user.writes.end());
  if (user.rules) {
    for (const auto& [glob, uses] : user.rules->keys) {
      if ((uses & kAclRead) != 0) prefixes.push_back(protocol::GlobPrefix(glob));
    }
  }
  std::sort(prefixes.begin(), prefixes.end());
  std::vector<KeyRange> parts;
  std::optional<std::string_view> covering;
  for (const std::string_view prefix : prefixes) {
    if (covering && prefix.starts_with(*covering)) continue;
    covering = prefix;
    KeyRange part = KeyRange::OfPrefix(prefix);
    part.NarrowTo(wanted);
    if (part.to.empty() || part.from < part.to) parts.push_back(std::move(part));
  }
  return parts;
}

// Implements KEYS and SCAN. KEYS has no `count`, and replies with all matching keys. SCAN examines
// the next `count` keys, and replies with the matching ones and a cursor. For a shard's part of
// either command, `page` takes the place of `count`.
class MatchKeys final : public KeyScan {
 public:
  static Result<std::unique_ptr<Task>> New(Call& call, const KeyFilter& filter,
                                           const std::string& from,
                                           std::optional<std::int64_t> count,
                                           std::optional<PageFrame> page = std::nullopt,
                                           ScanAttempt attempt = ScanAttempt::kFirst) {
    if (filter.pattern.size() > kPatternMax)
      return call.AsLimit(InvalidArgument("the pattern is too long: the limit is 4096 bytes"))
          .error();
    KeyRange range = KeyRange::OfPrefix(protocol::GlobPrefix(filter.pattern));
    range.NarrowTo({from});
    return std::unique_ptr<Task>(
        std::make_unique<MatchKeys>(call, range, filter, count, page, attempt));
  }
  MatchKeys(Call& call, const KeyRange& range, const KeyFilter& filter,
            std::optional<std::int64_t> count, std::optional<PageFrame> page, ScanAttempt attempt)
      : KeyScan(call.db(), call.command.database, ReadableParts(call.user(), range),
                ScanOrder::kForward, types::ScanValues::kSkip),
        filter_(filter),
        glob_(filter.pattern),
        left_(count),
        page_(page),
        attempt_(attempt),
        mark_(call.reply.mark()) {}

 private:
  Result<Step> Visit(Call& call, const types::Record& at) override {
    if (left_ == 0 || (page_ && page_->IsFull(call))) return Step::kStop;
    std::optional<bool> matches;
    if (filter_.type && !protocol::Is(*filter_.type, protocol::Lower(TypeNameOf(at)))) {
      matches = false;
    } else if (call.in_turn()) {
      ASSIGN_OR_RETURN(matches, MatchesPattern(call, filter_.pattern, at.key));
    } else {
      matches = glob_.Matches(call, at.key);
    }
    if (!matches) return Step::kYield;
    if (left_) --*left_;
    if (page_) page_->CountKey();
    if (*matches && call.user().May(Right::kRead, at.key)) {
      call.reply.Bytes(at.key);
      ++matches_;
    }
    return Step::kNext;
  }
  Step PassForeignKey(Call& /*call*/) override {
    return !page_ || page_->TakeForeignKey() ? Step::kNext : Step::kStop;
  }
  Status Finish(Call& call, std::optional<std::string_view> next) override {
    if (page_) return page_->Finish(call, matches_, next);
    call.reply.EncloseSince(mark_, matches_);
    if (!left_) return OkStatus();
    const std::size_t keys_end = call.reply.mark();
    call.reply.Array(2).Bytes(
        std::to_string(next ? NewCursor(call.service, std::string(*next), attempt_) : 0));
    call.reply.MoveBefore(mark_, keys_end);
    return OkStatus();
  }

  const KeyFilter filter_;
  SlicedGlob glob_;
  std::optional<std::int64_t> left_;
  std::optional<PageFrame> page_;
  const ScanAttempt attempt_;
  const std::size_t mark_;
  std::size_t matches_ = 0;
};

Status Keys(Call& call) {
  ASSIGN_OR_RETURN(auto task, MatchKeys::New(call, {call.args[1]}, "", std::nullopt));
  return call.RunInSlices(std::move(task));
}

// Looks up the cursor of a SCAN, and then runs the task that `start` makes from the cursor's key.
// In a cluster, the cursor may come from another node and may still be on its way to this one, so
// the task waits briefly for it, unless it runs on the sequencer.
class FromCursor final : public Task {
 public:
  // The function gets an empty key for an unknown cursor. It returns null if it has completed the
  // reply.
  using Start = std::function<Result<std::unique_ptr<Task>>(Call&, const std::string&)>;

  FromCursor(Call& call, std::uint64_t cursor, Start start)
      : cursor_(cursor),
        start_(std::move(start)),
        give_up_at_(call.service.cluster != nullptr && !call.in_turn()
                        ? call.service.clock.MonotonicNanos() + 500 * kMillisecond
                        : 0) {}

  Result<bool> Run(Call& call) override {
    if (scan_ == nullptr) {
      const auto from = cursor_ == 0 ? std::string() : call.service.cursors.Recall(cursor_);
      if (!from && call.service.clock.MonotonicNanos() < give_up_at_) {
        call.service.clock.SleepNanos(kMillisecond);
        return false;
      }
      ASSIGN_OR_RETURN(scan_, start_(call, from.value_or("")));
      if (scan_ == nullptr) return true;
    }
    return scan_->Run(call);
  }

 private:
  const std::uint64_t cursor_;
  const Start start_;
  const std::uint64_t give_up_at_;
  std::unique_ptr<Task> scan_;
};

Status Scan(Call& call) {
  ASSIGN_OR_RETURN(const ScanQuery query, ParseScanQuery(call.args));
  const auto start = [query](Call& scan, const std::string& from) {
    const bool restarts = query.cursor != 0 && !IsKeyPosition(scan.command.database, from);
    return MatchKeys::New(
        scan, query.filter, restarts ? "" : from, query.count, std::nullopt,
        restarts ? ScanAttempt::kRestarted : ScanCursors::AttemptOf(query.cursor));
  };
  return call.RunInSlices(std::make_unique<FromCursor>(call, query.cursor, start));
}

// Counts the keys for DBSIZE, and passes the result to the calls that wait in `shared`. That is
// null on the sequencer, whose count includes uncommitted writes.
class CountKeys final : public KeyScan {
 public:
  CountKeys(const std::shared_ptr<Db>& db, int database, SharedKeyCount* shared,
            std::shared_ptr<const SharedKeyCount::Scan> scan)
      : KeyScan(db, database, {KeyRange()}, ScanOrder::kForward, types::ScanValues::kSkip),
        shared_(shared),
        scan_(std::move(scan)),
        basis_{db, snapshot().seqno()} {}

 private:
  Result<Step> Visit(Call& /*call*/, const types::Record& at) override {
    ++keys_;
    const std::uint64_t fields_ms =
        at.is_metadata ? types::ExpiryOfHash(at.value).all_fields_ms : 0;
    for (const std::uint64_t expiry_ms : {at.expires_at_ms, fields_ms}) {
      if (expiry_ms != 0) basis_.first_expiry_ms = std::min(basis_.first_expiry_ms, expiry_ms);
    }
    return Step::kNext;
  }
  Status Finish(Call& call, std::optional<std::string_view> /*next*/) override {
    // The scan ends early if its client has left.
    if (shared_ != nullptr && !call.reply_unwanted()) shared_->Finish(*scan_, keys_, basis_);
    return call.ReplyInteger(static_cast<std::int64_t>(keys_));
  }

  SharedKeyCount* const shared_;
  const std::shared_ptr<const SharedKeyCount::Scan> scan_;
  SharedKeyCount::Basis basis_;
  std::uint64_t keys_ = 0;
};

Status DbSize(Call& call) {
  const int database = call.command.database;
  if (call.in_turn())
    return call.RunInSlices(std::make_unique<CountKeys>(call.db(), database, nullptr, nullptr));
  Shard& shard = call.shard();
  SharedKeyCount& shared =
      (call.pipeline.reads.latest ? shard.latest_counts : shard.stale_counts)[database];
  std::uint64_t first_number = std::exchange(call.pipeline.evaluation.awaited_count, 0);
  const std::shared_ptr<Db> db = shard.db.Current();
  if (const auto keys = shared.Unchanged(db, db->GetSnapshot().seqno(), call.now_ms()))
    return call.ReplyInteger(static_cast<std::int64_t>(*keys));
  RETURN_IF_ERROR(call.RequireWorker());
  if (first_number == 0) first_number = shared.NextNumber();
  const std::uint64_t now = call.service.clock.MonotonicNanos();
  SharedKeyCount::Decision decision = shared.Decide(first_number, now);
  if (decision.keys) return call.ReplyInteger(static_cast<std::int64_t>(*decision.keys));
  if (decision.own_scan != nullptr) {
    return call.RunInSlices(std::make_unique<CountKeys>(shard.db.Current(), database, &shared,
                                                        std::move(decision.own_scan)));
  }
  // The pauses grow with the scan's age, so that many waiting calls cost little.
  call.pipeline.evaluation.awaited_count = first_number;
  return call.Postpone(kMillisecond + (now - std::min(now, decision.running_since)) / 8);
}

}  // namespace

Status ReadPageOfKeys(Call& call) {
  KeyFilter filter{call.args[5]};
  if (call.args.size() > 6) filter.type = call.args[6];
  ASSIGN_OR_RETURN(const PageFrame page, PageFrame::Begin(call));
  ASSIGN_OR_RETURN(auto task,
                   MatchKeys::New(call, filter, std::string(call.args[4]), std::nullopt, page));
  return call.RunInSlices(std::move(task));
}

Status RecallCursor(Call& call) {
  ASSIGN_OR_RETURN(const std::uint64_t cursor, ParseCursor(call.args[2]));
  const auto reply = [](Call& recall, const std::string& key) -> Result<std::unique_ptr<Task>> {
    recall.reply.Bytes(key);
    return std::unique_ptr<Task>();
  };
  return call.RunInSlices(std::make_unique<FromCursor>(call, cursor, reply));
}

std::span<const CommandRow> ScanCommands() {
  using enum Route;
  static constexpr CommandRow kCommands[] = {
      {{.name = "keys", .arity = 2, .route = kScan, .run = Keys, .flags = kInMulti},
       {.syntax = "pattern",
        .summary = "Lists the keys that match a pattern, in order.",
        .cost = "O(n) for n keys that start with the pattern's literal prefix",
        .flags = kDocReads | kDocDangerous}},
      {{.name = "scan", .arity = -2, .route = kScan, .run = Scan, .flags = kInMulti},
       {.syntax = "cursor [MATCH pattern] [COUNT count] [TYPE type]",
        .summary = "Lists keys in order, one page at a time.",
        .cost = "O(count)",
        .flags = kDocReads}},
      {{.name = "dbsize",
        .arity = 1,
        .route = kScan,
        .run = DbSize,
        .flags = kReadsAllKeys | kInMulti | kStartsOnEventLoop},
       {.summary = "Counts the keys of the database.",
        .cost = "O(n) for n keys; calls share the work if they overlap, or if nothing has changed",
        .flags = kFastRead}},
  };
  return kCommands;
}

}  // namespace beachdb::service
