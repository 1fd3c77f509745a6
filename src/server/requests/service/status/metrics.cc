#include "service/status/metrics.h"

#include <cctype>

#include "protocol/reply.h"
#include "service/time_units.h"

namespace beachdb::service {

void ExcessTime::Begin(std::uint64_t now) {
  MutexLock lock(mu_);
  if (shards_++ == 0) since_ = now;
}

void ExcessTime::End(std::uint64_t now) {
  MutexLock lock(mu_);
  if (shards_ == 1) earlier_ += CurrentAt(now);
  --shards_;
}

ExcessTime::Durations ExcessTime::Until(std::uint64_t now) const {
  MutexLock lock(mu_);
  return {.current = CurrentAt(now), .total = earlier_ + CurrentAt(now)};
}

void ExcessTime::Reset(std::uint64_t now) {
  MutexLock lock(mu_);
  since_ = now;
  earlier_ = 0;
}

// Another thread may have read the clock later, but have taken the lock earlier.
std::uint64_t ExcessTime::CurrentAt(std::uint64_t now) const {
  return shards_ == 0 ? 0 : now - std::min(now, since_);
}

void InfoCounters::AddError(const Error& error) {
  std::string text;
  protocol::Reply reply(text, protocol::Dialect::kResp2);
  AddErrorReply(reply.Failure(error).ErrorSince(0));
}

void InfoCounters::AddErrorReply(std::string_view message) {
  constexpr std::size_t kWordsMax = 128, kWordBytesMax = 32;
  Add(Name::kErrors);
  // A script chooses its own message, which must not change the structure of INFO.
  std::string word(message.substr(0, message.find(' ')));
  const auto is_plain = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_'; };
  if (word.empty() || word.size() > kWordBytesMax || !std::ranges::all_of(word, is_plain))
    word = "ERR";
  MutexLock lock(mu_);
  if (errors_.size() < kWordsMax || errors_.contains(word)) ++errors_[word];
}

InfoCounters::ErrorCounts InfoCounters::errors() const {
  MutexLock lock(mu_);
  return errors_;
}

void InfoCounters::Reset(std::uint64_t now) {
  cache_excess.Reset(now);
  for (RelaxedAtomic& count : counts_) count = 0;
  MutexLock lock(mu_);
  errors_.clear();
}

void Rates::Add(const Sample& sample) {
  constexpr std::uint64_t kIntervalMin = kSecond / 4;
  MutexLock lock(mu_);
  if (!samples_.empty() && sample.at < samples_.back().at + kIntervalMin) return;
  samples_.push_back(sample);
  while (samples_.size() > 1 && samples_[1].at + kSecond <= sample.at) samples_.pop_front();
}

Rates::PerSecond Rates::Until(const Sample& now) const {
  MutexLock lock(mu_);
  if (samples_.empty() || samples_.front().at >= now.at) return {};
  Sample base = samples_.front();
  for (const Sample& sample : samples_) {
    if (sample.at + kSecond <= now.at) base = sample;
  }
  const auto rate = [&](std::uint64_t Sample::*counter) {
    if (now.*counter <= base.*counter) return 0.0;
    return static_cast<double>(now.*counter - base.*counter) * kSecond /
           static_cast<double>(now.at - base.at);
  };
  return {rate(&Sample::commands), rate(&Sample::bytes_received), rate(&Sample::bytes_sent)};
}

}  // namespace beachdb::service
