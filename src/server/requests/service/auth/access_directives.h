// Applies the directives of redis.conf that control access, and gives their values to CONFIG.
// Names are in lower case. No error quotes a password.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "service/settings.h"

namespace beachdb::service {

struct Service;

bool IsAccessDirective(std::string_view name);
// Stores one directive, or returns why it is refused. The rules of users and the names of commands
// are checked later, when the users are loaded. REQUIRES: IsAccessDirective(name).
Status ApplyAccessDirective(Settings& settings, std::string_view name,
                            std::span<const std::string> values);
// Translates the directives that depend on each other. Call it once, after the last directive.
// Redis's tls-port then becomes the option `port`, and Redis's port becomes `plain-port`.
Status FinishAccessDirectives(Settings& settings);
// Copies the values that a reload has put into force, so that CONFIG reports them.
void ReloadAccessValues(AccessSettings& current, const AccessSettings& next);

// Returns the value of such a directive or of `port` for CONFIG GET, or nullopt if it is hidden.
std::optional<std::string> AccessDirectiveValue(const Service& service, std::string_view name);
// Answers CONFIG SET, which succeeds only with the value that CONFIG GET shows.
Status CheckAccessDirectiveUnchanged(const Service& service, std::string_view name,
                                     std::string_view value);

// Returns whether every client needs a trusted certificate to connect over TCP.
bool RequiresClientCertificates(const Settings& settings);
// Returns a warning if `protected-mode no` currently admits clients without a password.
std::optional<std::string> NoPasswordWarning(const Service& service);

}  // namespace beachdb::service
