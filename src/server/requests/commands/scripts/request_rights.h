// Predicts whether a user may run a request, without running it. Most rights follow from the
// command table, but some handlers check further arguments themselves. tests/server/model/
// rights_test.cc compares the prediction with the rights of every command.
#pragma once

#include "service/auth/users.h"
#include "service/command_spec.h"

namespace beachdb::service {

// Returns false if the request could fail with NOPERM. REQUIRES: `args` fits the arity of `spec`.
bool MayRunRequest(const User& user, const CommandSpec& spec, Arguments args);

}  // namespace beachdb::service
