// The subcommand `beach backup recover`, which undoes the changes of an interval in a running
// server. The layer `history` finds the changed keys, and the layer `undo` writes them.
#pragma once

#include "tools/beach/declarations.h"

namespace beachdb::tools {

void AddBackupRecover(CLI::App& parent, CommandLine& line);

}  // namespace beachdb::tools
