#include "commands/table.h"

namespace beachdb::service {

std::span<const CommandSpec> SetCommands() { return {}; }
std::span<const CommandDoc> SetDocs() { return {}; }

}  // namespace beachdb::service
