#include "daemon/sentinel_logins.h"

#include <memory>

namespace beachdb::server {

void SentinelLogins::Add(std::string_view peer, std::uint64_t connection, SentinelLogin login) {
  pool_.Add(std::make_shared<Check>(Check{std::string(peer), connection, std::move(login)}));
}

void SentinelLogins::Cancel(std::uint64_t connection) {
  pool_.CancelIf([&](const Check& check) { return check.connection == connection; });
}

std::vector<SentinelLogins::Verdict> SentinelLogins::TakeResults() {
  MutexLock lock(mu_);
  return std::exchange(results_, {});
}

void SentinelLogins::Verify(const Check& check) {
  service::UserRef user = users_.Verify(check.login.user, check.login.password);
  {
    MutexLock lock(mu_);
    results_.push_back({check.connection, std::move(user)});
  }
  on_result_();
}

}  // namespace beachdb::server
