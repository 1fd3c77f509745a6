#include "commands/table.h"

namespace beachdb::service {

std::span<const CommandSpec> ScriptCommands() { return {}; }
std::span<const CommandDoc> ScriptDocs() { return {}; }

}  // namespace beachdb::service
