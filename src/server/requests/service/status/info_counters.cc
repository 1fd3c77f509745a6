#include "service/status/info_counters.h"

#include <algorithm>
#include <cctype>

#include "protocol/reply.h"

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

}  // namespace beachdb::service
