#include "service/status/metrics.h"

#include "service/time_units.h"

namespace beachdb::service {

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
