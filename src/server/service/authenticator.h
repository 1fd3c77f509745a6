// The authentication state of one connection: its user, and its count of failed logins.
//
// Thread safety: none. Only the thread that owns the session uses it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "beachdb/result.h"
#include "service/login.h"
#include "service/service.h"

namespace beachdb::service {

class Authenticator {
 public:
  Authenticator(Service& service, std::uint64_t connection)
      : service_(service), connection_(connection) {}

  // Brings user() up to date after a reload of the users or a call of one of the three functions
  // below, and stores the user's name in the client registry. Returns false if there was nothing
  // to update.
  bool Refresh() {
    if (!login_.Refresh(service_.users)) return false;
    PublishUserName();
    return true;
  }

  // Sets the name from the client's TLS certificate. A user with that name needs no password.
  void SetCertifiedName(std::string name);
  // Logs in as `user`, which is the result of VerifyPassword. Returns WRONGPASS, and keeps the
  // current user, if `user` is nullptr.
  Status LogIn(UserRef user);
  // Forgets a login by password. The client's certificate, if it has one, still applies.
  void LogOut();

  const Login& login() const { return login_; }
  // Returns the user as of the latest Refresh, or nullptr if the client is not authenticated.
  const UserRef& user() const { return login_.user; }
  // Returns the counter of failed logins. It is allocated on first use, and is shared with the
  // thread that verifies passwords.
  const std::shared_ptr<FailedLogins>& failed_logins();

 private:
  void PublishUserName();

  Service& service_;
  const std::uint64_t connection_;
  Login login_;
  std::shared_ptr<FailedLogins> failed_logins_;
};

}  // namespace beachdb::service
