// The handlers of FCALL, FCALL_RO and FUNCTION.
#pragma once

#include "service/call.h"

namespace beachdb::service {

Status CallFunction(Call& call);
Status RunFunctionCommand(Call& call);

}  // namespace beachdb::service
