// Implements RANDOMKEY without reading all keys. It splits the range of the keys in two, and picks
// a part with a chance in proportion to its keys, until that part is small enough to read whole.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/random.h"
#include "base/try.h"
#include "commands/keys/key_scan.h"
#include "commands/table.h"
#include "service/call.h"
#include "service/expired_hashes.h"

namespace beachdb::service {
namespace {

// Replies with the first key that the client can see, or with a null.
class FirstVisibleKey final : public KeyScan {
 public:
  explicit FirstVisibleKey(Call& call)
      : KeyScan(call.db(), call.command.database, {KeyRange()}, ScanOrder::kForward,
                types::ScanValues::kSkip) {}

 private:
  Result<Step> Visit(Call& /*call*/, const types::Record& /*at*/) override { return Step::kStop; }
  Status Finish(Call& call, std::optional<std::string_view> next) override {
    return Call::Replied(next ? call.reply.Bytes(*next) : call.reply.Null());
  }
};

// Returns a key that is greater than `first`, and at most `last`. REQUIRES: first < last.
std::string KeyBetween(std::string_view first, std::string_view last) {
  const auto depth =
      static_cast<std::size_t>(std::ranges::mismatch(first, last).in1 - first.begin());
  const int low = depth < first.size() ? static_cast<unsigned char>(first[depth]) : -1;
  const int high = static_cast<unsigned char>(last[depth]);
  return std::string(first.substr(0, depth)) + static_cast<char>((low + high + 1) / 2);
}

class RandomKeyPicker {
 public:
  explicit RandomKeyPicker(Call& call)
      : call_(call),
        state_(call.db()->GetSnapshot()),
        random_(call.service.environment.Seed()),
        work_end_(call.work() + 16 * kSliceWork) {}

  // If large values use up the work limit, the reply is one of the keys that were seen until then.
  Status Reply() {
    ASSIGN_OR_RETURN(Part part, Survey({}));
    const bool is_small = part.is_whole;
    std::optional<std::string> chosen = part.chosen;
    while (!part.is_whole && call_.work() < work_end_) {
      std::string last;
      RETURN_IF_ERROR(Scan(part.range, ScanOrder::kReverse, [&](std::string_view key, bool) {
        last = key;
        return false;
      }));
      if (last <= part.first) break;  // The other keys have just expired.
      const std::string middle = KeyBetween(part.first, last);
      ASSIGN_OR_RETURN(Part left, Survey({part.range.from, middle}));
      ASSIGN_OR_RETURN(Part right, Survey({middle, part.range.to}));
      ASSIGN_OR_RETURN(const std::uint64_t left_keys, WeightOf(left));
      ASSIGN_OR_RETURN(const std::uint64_t right_keys, WeightOf(right));
      if (left_keys + right_keys == 0) break;
      part = std::move(random_.Uniform(left_keys + right_keys) < left_keys ? left : right);
      if (part.chosen) chosen = part.chosen;
    }
    if (!chosen && !is_small) return call_.RunInSlices(std::make_unique<FirstVisibleKey>(call_));
    return Call::Replied(chosen ? call_.reply.Bytes(*chosen) : call_.reply.Null());
  }

 private:
  static constexpr std::uint64_t kSurveyedKeysMax = 128;

  // Describes a range by its first keys. A key is hidden if it is foreign or has expired.
  struct Part {
    KeyRange range;
    std::string first = {};
    std::uint64_t seen = 0;
    std::uint64_t visible = 0;
    bool is_whole = true;                    // The range has no further keys.
    std::optional<std::string> chosen = {};  // a random one of the visible keys
  };

  // Calls visit(key, is_visible) until it returns false. On the sequencer, the scan also sees the
  // writes of the current turn, and omits the hidden keys.
  template <typename Visit>
  Status Scan(const KeyRange& range, ScanOrder order, const Visit& visit) {
    if (call_.in_turn()) {
      return ScanInTurn(
          call_, range, order, types::ScanValues::kSkip,
          [&](const types::Record& record) -> Result<bool> { return visit(record.key, true); });
    }
    KeyIterator keys(*call_.db(), state_, call_.command.database, range, order,
                     types::ScanValues::kSkip, call_.work());
    for (; keys.Valid(); keys.Next()) {
      const Iterator& at = keys.at();
      const bool is_visible =
          call_.shard().Owns(at.key()) &&
          !HasKeyExpired(call_, {at.key(), at.value(), at.expires_at_ms(), at.marked()});
      if (!visit(keys.key(), is_visible)) break;
    }
    return keys.status();
  }

  Result<Part> Survey(const KeyRange& range) {
    Part part{range};
    RETURN_IF_ERROR(Scan(range, ScanOrder::kForward, [&](std::string_view key, bool is_visible) {
      if (part.seen++ == 0) part.first = key;
      if (is_visible && random_.OneIn(++part.visible)) part.chosen = key;
      part.is_whole = part.seen < kSurveyedKeysMax && call_.work() < work_end_;
      return part.is_whole;
    }));
    return part;
  }

  // Returns the number of visible keys in the part. For a large part, that is an estimate above 0.
  Result<std::uint64_t> WeightOf(const Part& part) {
    if (part.is_whole) return part.visible;
    std::uint64_t keys = 0;
    for (const KeyRange& stored : StoredRanges(call_.command.database, part.range)) {
      call_.work() += 16 * kSeekWork;
      ASSIGN_OR_RETURN(const RangeEstimate estimate,
                       call_.db()->EstimateRange(stored.from, stored.to));
      keys += estimate.keys;
    }
    return std::max(keys, part.seen) * std::max<std::uint64_t>(part.visible, 1) / part.seen;
  }

  Call& call_;
  const Snapshot state_;
  Random random_;
  const std::uint64_t work_end_;
};

Status RandomKey(Call& call) { return RandomKeyPicker(call).Reply(); }

}  // namespace

std::span<const CommandRow> RandomKeyCommands() {
  using enum Route;
  static constexpr CommandRow kCommands[] = {
      {{.name = "randomkey",
        .arity = 1,
        .route = kScan,
        .run = RandomKey,
        .flags = kReadsAllKeys | kInMulti},
       {.summary = "Picks one of the keys at random.",
        .cost = "O(log n) for n keys with similar names",
        .flags = kDocReads}},
  };
  return kCommands;
}

}  // namespace beachdb::service
