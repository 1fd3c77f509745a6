#include "service/auth/authenticator.h"

#include <utility>

#include "service/errors.h"

namespace beachdb::service {

void Authenticator::SetCertifiedName(std::string name) {
  login_.certified_name = std::move(name);
  login_.Invalidate();
}

Status Authenticator::LogIn(UserRef user) {
  if (user == nullptr)
    return InvalidArgument("WRONGPASS invalid username-password pair or user is disabled.");
  login_.user = std::move(user);
  login_.by_password = true;
  login_.Invalidate();
  return OkStatus();
}

void Authenticator::LogOut() {
  login_.by_password = false;
  login_.Invalidate();
}

const std::shared_ptr<FailedLogins>& Authenticator::failed_logins() {
  if (failed_logins_ == nullptr) {
    failed_logins_ = std::make_shared<FailedLogins>(
        FailedLogins{service_.clients.InfoOf(connection_).address, connection_});
  }
  return failed_logins_;
}

void Authenticator::PublishUserName() {
  service_.clients.Update(
      connection_, [this](ClientInfo& info) { info.user = user() != nullptr ? user()->name : ""; });
}

}  // namespace beachdb::service
