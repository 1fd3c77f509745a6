// Implements KEYS, SCAN, DBSIZE and RANDOMKEY. KEYS and SCAN iterate in key order, read only the
// keys that start with the pattern's literal prefix, and skip keys that the user may not read.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/try.h"
#include "commands/key_scan.h"
#include "commands/option_parser.h"
#include "commands/sliced_glob.h"
#include "commands/table.h"
#include "service/call.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

// The maximum length of a pattern, in bytes. It bounds the cost of matching, which in the worst
// case is the pattern's length times the key's length.
constexpr std::size_t kPatternMax = 4096;

// Returns the parts of `wanted` that the user may read, sorted and disjoint.
std::vector<KeyRange> ReadableParts(const User& user, const KeyRange& wanted) {
  if (user.admin) return {wanted};
  std::vector<std::string_view> prefixes(user.reads.begin(), user.reads.end());
  prefixes.insert(prefixes.end(), user.writes.begin(), user.writes.end());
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

std::uint64_t NewCursor(Service& service, const std::string& key) {
  const std::uint64_t cursor = service.cursors.Remember(key, service.CursorBytesMax());
  if (service.cluster != nullptr) service.cluster->ShareCursor(cursor, key);
  return cursor;
}

// Implements KEYS and SCAN. KEYS has no `count`, and replies with all matching keys. SCAN examines
// the next `count` keys, and replies with the matching ones and a cursor.
class MatchKeys final : public KeyScan {
 public:
  static Result<std::unique_ptr<Task>> New(Call& call, std::string_view pattern,
                                           const std::string& from,
                                           std::optional<std::int64_t> count) {
    if (pattern.size() > kPatternMax)
      return InvalidArgument("the pattern is too long: the limit is 4096 bytes");
    KeyRange range = KeyRange::OfPrefix(protocol::GlobPrefix(pattern));
    range.NarrowTo({from});
    return std::unique_ptr<Task>(std::make_unique<MatchKeys>(call, range, pattern, count));
  }
  MatchKeys(Call& call, const KeyRange& range, std::string_view pattern,
            std::optional<std::int64_t> count)
      : KeyScan(call.db(), call.command.database, ReadableParts(call.user(), range),
                ScanOrder::kForward),
        glob_(pattern),
        left_(count),
        mark_(call.reply.mark()) {}

 private:
  Result<Step> Visit(Call& call, const KeyIterator& at) override {
    if (left_ == 0) return Step::kStop;
    const std::optional<bool> matches = glob_.Matches(call, at.key());
    if (!matches) return Step::kYield;
    if (left_) --*left_;
    if (*matches && call.user().May(Right::kRead, at.key())) {
      call.reply.Bytes(at.key());
      ++matches_;
    }
    return Step::kNext;
  }
  Status Finish(Call& call, std::optional<std::string_view> next) override {
    call.reply.EncloseSince(mark_, matches_);
    if (!left_) return OkStatus();
    const std::size_t keys_end = call.reply.mark();
    call.reply.Array(2).Bytes(
        std::to_string(next ? NewCursor(call.service, std::string(*next)) : 0));
    call.reply.MoveBefore(mark_, keys_end);
    return OkStatus();
  }

  SlicedGlob glob_;
  std::optional<std::int64_t> left_;
  const std::size_t mark_;
  std::size_t matches_ = 0;
};

Status Keys(Call& call) {
  ASSIGN_OR_RETURN(auto task, MatchKeys::New(call, call.args[1], "", std::nullopt));
  return call.RunInSlices(std::move(task));
}

// Looks up the cursor of a SCAN, and then runs the scan. In a cluster, the cursor may come from
// another node and may still be on its way to this one, so the task waits briefly for it.
class ScanFromCursor final : public Task {
 public:
  ScanFromCursor(Call& call, std::uint64_t cursor, std::string_view pattern, std::int64_t count)
      : cursor_(cursor),
        pattern_(pattern),
        count_(count),
        give_up_at_(call.service.cluster != nullptr
                        ? call.service.clock.MonotonicNanos() + 500 * kMillisecond
                        : 0) {}

  Result<bool> Run(Call& call) override {
    if (scan_ == nullptr) {
      const auto from = cursor_ == 0 ? std::string() : call.service.cursors.Recall(cursor_);
      if (!from && call.service.clock.MonotonicNanos() < give_up_at_) {
        call.service.clock.SleepNanos(kMillisecond);
        return false;
      }
      if (!from)
        return InvalidArgument(
            "invalid cursor: it is too old, or from before a restart; scan again from 0");
      ASSIGN_OR_RETURN(scan_, MatchKeys::New(call, pattern_, *from, count_));
    }
    return scan_->Run(call);
  }

 private:
  const std::uint64_t cursor_;
  const std::string_view pattern_;
  const std::int64_t count_;
  const std::uint64_t give_up_at_;
  std::unique_ptr<Task> scan_;
};

Status Scan(Call& call) {
  // As in Redis, a cursor may have a plus sign and leading zeros.
  std::string_view digits = call.args[1].substr(call.args[1].starts_with('+') ? 1 : 0);
  while (digits.size() > 1 && digits.front() == '0') digits.remove_prefix(1);
  const std::int64_t cursor = protocol::ParseInteger(digits).value_or(-1);
  if (cursor < 0) return InvalidArgument("invalid cursor");
  std::string_view pattern = "*";
  std::int64_t count = 10;
  bool strings = true;
  for (OptionParser options(call.args, 2); !options.done();) {
    if (options.TakeValue("match")) {
      pattern = options.value();
    } else if (options.TakeValue("type")) {
      strings = protocol::Is(options.value(), "string");
    } else if (options.TakeValue("count")) {
      ASSIGN_OR_RETURN(count, call.Integer(options.index()));
      if (count < 1) return SyntaxError();
    } else {
      return SyntaxError();
    }
  }
  if (!strings) return Call::Replied(call.reply.Array(2).Bytes("0").Array(0));
  return call.RunInSlices(std::make_unique<ScanFromCursor>(call, cursor, pattern, count));
}

// Implements DBSIZE by counting keys. It stops early and replies with an estimate in two cases:
// after a million keys, or once it has read both 10,000 keys and 256 MiB.
class CountKeys final : public KeyScan {
 public:
  explicit CountKeys(Call& call)
      : KeyScan(call.db(), call.command.database, {KeyRange()}, ScanOrder::kForward) {}

 private:
  Result<Step> Visit(Call& /*call*/, const KeyIterator& at) override {
    if (keys_ >= KeyCounts::kKeysCountedMax || (keys_ >= 10'000 && bytes_ >= 256u << 20))
      return Step::kStop;
    ++keys_;
    bytes_ += at.key().size() + at.at().value().size();
    return Step::kNext;
  }
  Status Finish(Call& call, std::optional<std::string_view> next) override {
    if (next) {
      ASSIGN_OR_RETURN(keys_, call.service.key_counts.Estimate(db(), call.command.database, keys_));
    }
    return call.ReplyInteger(static_cast<std::int64_t>(keys_));
  }

  std::uint64_t keys_ = 0;
  std::uint64_t bytes_ = 0;
};

Status DbSize(Call& call) { return call.RunInSlices(std::make_unique<CountKeys>(call)); }

// Picks a random key without reading all keys. It treats the keys as a trie, descends into a random
// branch until few keys remain, and picks one of them. If large values use up the work limit first,
// it returns one of the keys that it has seen so far.
Status RandomKey(Call& call) {
  constexpr std::uint64_t kCandidates = 128;
  const std::uint64_t work_end = call.work() + 16 * kSliceWork;
  const Snapshot state = call.db()->GetSnapshot();
  Random random(call.service.environment.Seed());
  std::optional<std::string> chosen;
  for (std::string prefix; call.work() < work_end;) {
    const KeyRange range = KeyRange::OfPrefix(prefix);
    const auto open = [&](ScanOrder order) {
      return KeyIterator(*call.db(), state, call.command.database, range, order, call.work());
    };
    KeyIterator few = open(ScanOrder::kForward);
    for (std::uint64_t seen = 0;
         few.Valid() && (seen == 0 || (seen < kCandidates && call.work() < work_end)); few.Next()) {
      if (random.OneIn(++seen)) chosen = few.key();
    }
    RETURN_IF_ERROR(few.status());
    if (!few.Valid() || call.work() >= work_end) break;

    KeyIterator branch = open(ScanOrder::kForward);
    const KeyIterator last = open(ScanOrder::kReverse);
    if (!branch.Valid() || !last.Valid() || branch.key() == last.key()) break;
    const std::string_view first = branch.key();
    const auto depth = static_cast<std::size_t>(
        std::mismatch(first.begin(), first.end(), last.key().begin(), last.key().end()).first -
        first.begin());
    // The loop below picks a random group of keys by the byte that follows their common prefix. A
    // key that equals the prefix has no such byte, so skip it.
    if (first.size() == depth) branch.Next();
    for (std::uint64_t seen = 0; branch.Valid() && call.work() < work_end;) {
      const KeyRange child = KeyRange::OfPrefix(branch.key().substr(0, depth + 1));
      if (random.OneIn(++seen)) prefix = child.from;
      if (child.to.empty()) break;
      branch.Seek(child.to);
    }
    RETURN_IF_ERROR(branch.status());
  }
  return Call::Replied(chosen ? call.reply.Bytes(*chosen) : call.reply.Null());
}

}  // namespace

std::span<const CommandSpec> ScanCommands() {
  using enum Route;
  static constexpr CommandSpec kCommands[] = {
      {"keys", 2, kScan, kNoKey, Keys, "pattern"},
      {"scan", -2, kScan, kNoKey, Scan, "cursor [MATCH pattern] [COUNT count] [TYPE type]"},
      {"dbsize", 1, kScan, kNoKey, DbSize, "", kReadsAllKeys},
      {"randomkey", 1, kScan, kNoKey, RandomKey, "", kReadsAllKeys},
  };
  return kCommands;
}

}  // namespace beachdb::service
