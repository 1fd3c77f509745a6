#include "daemon/sentinel_logins.h"

#include "base/try.h"

namespace beachdb::server {

SentinelLogins::~SentinelLogins() {
  {
    MutexLock lock(mu_);
    stopping_ = true;
  }
  changed_.NotifyAll();
  thread_.reset();
}

Status SentinelLogins::Start() {
  ASSIGN_OR_RETURN(thread_, network_.Start("beachd-sent-pw", [this] { Run(); }));
  return OkStatus();
}

void SentinelLogins::Add(std::string_view peer, std::uint64_t connection, SentinelLogin login) {
  MutexLock lock(mu_);
  queued_.emplace(KeyOf(peer, connection), std::move(login));
  changed_.NotifyAll();
}

void SentinelLogins::Cancel(std::string_view peer, std::uint64_t connection) {
  MutexLock lock(mu_);
  queued_.erase(KeyOf(peer, connection));
}

std::vector<SentinelLogins::Verdict> SentinelLogins::TakeResults() {
  MutexLock lock(mu_);
  return std::exchange(results_, {});
}

std::optional<std::pair<std::uint64_t, SentinelLogin>> SentinelLogins::Take() {
  MutexLock lock(mu_);
  while (queued_.empty() && !stopping_) network_.Wait(mu_, changed_);
  if (stopping_) return std::nullopt;
  const auto next_host = queued_.upper_bound({latest_host_, UINT64_MAX});
  auto check = queued_.extract(next_host == queued_.end() ? queued_.begin() : next_host);
  latest_host_ = check.key().first;
  return std::pair(check.key().second, std::move(check.mapped()));
}

void SentinelLogins::Run() {
  while (const auto check = Take()) {
    service::UserRef user = users_.Verify(check->second.user, check->second.password);
    {
      MutexLock lock(mu_);
      results_.push_back({check->first, std::move(user)});
    }
    on_result_();
  }
}

}  // namespace beachdb::server
