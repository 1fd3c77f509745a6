#include "commands/table.h"

namespace beachdb::service {

std::span<const CommandSpec> BitCommands() { return {}; }
std::span<const CommandDoc> BitDocs() { return {}; }

}  // namespace beachdb::service
