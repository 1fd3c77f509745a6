// The authentication state of one connection: its user, and its count of failed logins.
//
// Thread safety: none. Only the thread that owns the session uses it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "beachdb/result.h"
#include "service/auth/login.h"
#include "service/service.h"

namespace beachdb::service {

class Authenticator {
 public:
  Authenticator(Service& service, std::uint64_t connection)
      : service_(service), connection_(connection) {}

  // Brings user() up to date after the server has reloaded its users, or after a call of
  // SetCertifiedName, LogIn or LogOut. It also stores the user's name in the registry of
  // connections. Returns false if there was nothing to update.
  bool Refresh() {
    if (!login_.Refresh(service_.users)) return false;
    PublishUserName();
    return true;
  }

  // Records the name in the client's TLS certificate. If a user with that name exists, the client
  // is logged in as that user without a password.
  void SetCertifiedName(std::string name);
  // Logs in as `user`, which is the result of VerifyPassword. Returns WRONGPASS, and keeps the
  // current user, if `user` is nullptr.
  Status LogIn(UserRef user);
  // Cancels a login that was made with a password. If the client has a TLS certificate, it falls
  // back to the user that the certificate names.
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
