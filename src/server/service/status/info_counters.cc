#include "service/status/info_counters.h"

#include "protocol/reply.h"

namespace beachdb::service {

void InfoCounters::AddError(const Error& error) {
  constexpr std::size_t kWordsMax = 128;
  Add(Name::kErrors);
  std::string reply;
  protocol::Reply(reply, protocol::Dialect::kResp2).Failure(error);
  const std::string word = reply.substr(1, reply.find_first_of(" \r") - 1);
  MutexLock lock(mu_);
  if (errors_.size() < kWordsMax || errors_.contains(word)) ++errors_[word];
}

InfoCounters::ErrorCounts InfoCounters::errors() const {
  MutexLock lock(mu_);
  return errors_;
}

void InfoCounters::Reset() {
  for (RelaxedAtomic& count : counts_) count = 0;
  MutexLock lock(mu_);
  errors_.clear();
}

}  // namespace beachdb::service
