// Finds the arguments that MONITOR, the slow log and the process title must not show.
#pragma once

#include <cstddef>
#include <string_view>

#include "service/command_spec.h"

namespace beachdb::service {

// Returns whether the value of this option or directive may hold a password or its hash.
bool IsSecretOption(std::string_view name);
// Returns whether argument i may be a credential. It allows for a malformed command.
bool MayBeCredential(const CommandSpec& spec, Arguments args, std::size_t i);

}  // namespace beachdb::service
