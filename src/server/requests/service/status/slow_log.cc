#include "service/status/slow_log.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "service/auth/credentials.h"
#include "service/service.h"

namespace beachdb::service {

std::string TimeBreakdown(const Pipeline& pipeline, std::uint64_t now) {
  const Pipeline::Timing& timing = pipeline.timing;
  return fmt::format(
      "{} us in a queue, {} us running, {} us for the rest of its pipeline, {} us {}\n{}",
      (timing.taken - timing.sent) / 1000, timing.slowest_nanos / 1000,
      (timing.run - timing.taken - timing.slowest_nanos) / 1000, (now - timing.run) / 1000,
      pipeline.route == Route::kWrite ? "until its turn was committed"
                                      : "until its reply was picked up",
      timing.explanation);
}

// The root of a sharded cluster logs no time.
std::int64_t SlowLogSecond(const Service& service) {
  return static_cast<std::int64_t>(service.is_sharded() ? service.clock.WallMicros() / 1'000'000
                                                        : service.shard().log.NowMs() / 1000);
}

void SlowLog::Add(const Pipeline& pipeline, std::size_t i, std::string why, ClientInfo client,
                  std::uint64_t nanos, std::int64_t second) {
  constexpr std::size_t kArgsShown = 32, kBytesShown = 128;
  const Command& command = pipeline.commands()[i];
  // Keep AUTH and HELLO out of the slow log. Their arguments contain the password, and they are
  // expected to be slow because they hash it.
  if (command.spec == nullptr || command.spec->route == Route::kPassword) return;
  SlowRequest slow{.second = second,
                   .micros = static_cast<std::int64_t>(nanos / 1000),
                   .client = std::move(client),
                   .why = std::move(why)};
  for (std::string_view arg :
       pipeline.ArgsOf(command).first(std::min<std::size_t>(command.arg_count, kArgsShown))) {
    if (MayBeCredential(*command.spec, pipeline.ArgsOf(command), slow.args.size()))
      arg = "(redacted)";
    if (arg.starts_with(PrefixOf(command.database, ""))) arg = ClientKey(arg);
    slow.args.emplace_back(arg.substr(0, kBytesShown));
    if (arg.size() > kBytesShown)
      slow.args.back() += fmt::format("... ({} more bytes)", arg.size() - kBytesShown);
  }
  MutexLock lock(mu_);
  slow.id = count_++;
  totals_ = {totals_.count + 1, totals_.micros_sum + slow.micros,
             std::max(totals_.micros_max, slow.micros)};
  latest_.push_front(std::move(slow));
  if (latest_.size() > kEntriesMax) latest_.pop_back();
}

std::deque<SlowRequest> SlowLog::Latest() const {
  MutexLock lock(mu_);
  return latest_;
}

void SlowLog::Reset() {
  MutexLock lock(mu_);
  latest_.clear();
}

std::int64_t SlowLog::count() const {
  MutexLock lock(mu_);
  return count_;
}

SlowLog::Totals SlowLog::totals() const {
  MutexLock lock(mu_);
  return totals_;
}

void SlowLog::ResetTotals() {
  MutexLock lock(mu_);
  totals_ = {};
}

}  // namespace beachdb::service
