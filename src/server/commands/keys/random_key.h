// Implements RANDOMKEY.
#pragma once

#include "service/call.h"

namespace beachdb::service {

Status RandomKey(Call& call);

}  // namespace beachdb::service
