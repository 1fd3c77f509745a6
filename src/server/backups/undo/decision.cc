#include "undo/decision.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/try.h"
#include "types/hash/hash.h"

namespace beachdb::undo {
namespace {

using types::Contents;

// Returns the contents with all expiry times later by `delay_ms`, or without any for nullopt.
Contents Postponed(Contents contents, std::optional<std::uint64_t> delay_ms) {
  if (delay_ms == 0) return contents;
  // A time that would pass its limit is thousands of years away, and stays as it is.
  const auto postpone = [delay_ms](std::uint64_t ms, std::uint64_t ms_max) -> std::uint64_t {
    if (ms == 0 || !delay_ms) return 0;
    return ms + *delay_ms <= ms_max ? ms + *delay_ms : ms;
  };
  contents.expires_at_ms = postpone(contents.expires_at_ms, INT64_MAX);
  if (contents.type != types::Type::kHash) return contents;
  contents.visit = [visit_old = contents.visit, postpone](const types::RowVisitor& visit) {
    return visit_old([&](types::Row old) {
      const std::uint64_t ms =
          postpone(types::ExpiryOfRow(types::Type::kHash, old), types::kFieldExpiryMsMax);
      const std::string time = std::to_string(ms);
      const std::string_view row[] = {old[0], old[1], time};
      return visit(types::Row(row, ms == 0 ? 2 : 3));
    });
  };
  return contents;
}

Result<bool> IsAbsent(const Contents& contents) {
  bool is_absent = true;
  RETURN_IF_ERROR(contents.visit([&](types::Row /*row*/) { return is_absent = false; }));
  return is_absent;
}

Result<bool> Matches(const Contents& contents, const types::Digest& live) {
  if (live.is_absent()) return IsAbsent(contents);
  ASSIGN_OR_RETURN(const types::Digest digest, types::DigestOf(contents));
  return digest.text == live.text;
}

// Returns whether an earlier run with TtlChoice::kRemaining can have left the live key. The last
// expiry time shows the delay that such a run has used.
Result<bool> MatchesWithEarlierDelay(const Contents& before, const types::Digest& live,
                                     std::uint64_t now_ms, std::uint64_t delay_ms_max) {
  ASSIGN_OR_RETURN(const types::Digest old, types::DigestOf(before));
  const std::uint64_t delay_ms =
      live.last_expiry_ms - std::min(live.last_expiry_ms, old.last_expiry_ms);
  // A follower only estimates the time, so two of its answers can be slightly out of order.
  constexpr std::uint64_t kEstimateErrorMs = 1000;
  if (delay_ms > delay_ms_max + kEstimateErrorMs) return false;
  return Matches(types::UnexpiredAt(Postponed(before, delay_ms), now_ms), live);
}

// Returns how the live key differs from its contents at the end of the accident.
Result<std::string> DescribeConflict(Contents after, const types::Digest& live,
                                     std::uint64_t now_ms) {
  if (live.is_absent()) return std::string("it was deleted later");
  after.expires_at_ms = 0;
  ASSIGN_OR_RETURN(const types::Digest old, types::DigestOf(types::UnexpiredAt(after, now_ms)));
  // A digest has the form TYPE:EXPIRY:SUM.
  const auto without_expiry = [](const std::string& text) {
    return text.substr(0, text.find(':')) + text.substr(text.rfind(':') + 1);
  };
  const bool has_same_value = without_expiry(old.text) == without_expiry(live.text);
  return std::string(has_same_value ? "its TTL was changed later" : "it has another value");
}

}  // namespace

Result<Decision> Decide(const KeyChange& change, TtlChoice ttl, const types::Digest& live,
                        std::uint64_t now_ms) {
  using enum KeyOutcome;
  const Contents before = types::UnexpiredAt(change.before, change.before_ms);
  const std::uint64_t delay_ms =
      ttl == TtlChoice::kRemaining ? now_ms - std::min(now_ms, change.before_ms) : 0;
  const Contents wanted = types::UnexpiredAt(
      Postponed(before, ttl == TtlChoice::kNone ? std::nullopt : std::optional(delay_ms)), now_ms);
  ASSIGN_OR_RETURN(const bool was_created, IsAbsent(before));
  const KeyOutcome without_write = live.is_absent() && !was_created ? kExpired : kAlreadyRecovered;
  ASSIGN_OR_RETURN(bool is_recovered, Matches(wanted, live));
  if (is_recovered) return Decision{{without_write}};

  ASSIGN_OR_RETURN(const bool is_untouched,
                   Matches(types::UnexpiredAt(change.after, now_ms), live));
  if (is_untouched) {
    ASSIGN_OR_RETURN(const bool removes, IsAbsent(wanted));
    if (removes) return Decision{{kRemoved, was_created ? "" : "its old TTL has ended"}};
    return Decision{{kRestored}, wanted};
  }
  if (ttl == TtlChoice::kRemaining) {
    ASSIGN_OR_RETURN(is_recovered, MatchesWithEarlierDelay(before, live, now_ms, delay_ms));
  }
  if (is_recovered) return Decision{{without_write}};
  ASSIGN_OR_RETURN(std::string detail, DescribeConflict(change.after, live, now_ms));
  return Decision{{kConflict, std::move(detail)}};
}

}  // namespace beachdb::undo
