// Converts between the values of Redis's directives and the server's settings.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "beachdb/result.h"
#include "service/directives/directive_table.h"
#include "service/settings.h"

namespace beachdb::service {

// Honours, ignores or refuses a directive. An error starts with the directive's name, and never
// contains a password. REQUIRES: the directive is not `include`.
Status ApplyDirective(Settings& settings, const DirectiveSpec& spec,
                      std::span<const std::string> values);

// Returns an error if a word in the values starts with "--". Otherwise an ignored directive could
// swallow --requirepass, or another error could quote the password.
Status CheckForHiddenFlags(std::span<const std::string> values);

// Returns an error if a standalone server is asked to refuse writes that lack a replica.
Status CheckRequiredReplicas(const Settings& settings);

// Returns the value in Redis's notation. Returns nullopt for secrets, for the directives about
// access, and for those that have no value.
std::optional<std::string> DirectiveValue(const Settings& settings, const DirectiveSpec& spec);

}  // namespace beachdb::service
