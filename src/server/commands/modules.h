// The modules of Redis whose commands beachd has built in. Clients look for their names before they
// use JSON.*, FT.* or BF.*.
#pragma once

#include <string>

#include "protocol/reply.h"

namespace beachdb::service {

// Writes the list that MODULE LIST and HELLO return.
void WriteModules(protocol::Reply& reply);
// Returns the lines of the section Modules of INFO.
std::string ModuleLines();

}  // namespace beachdb::service
