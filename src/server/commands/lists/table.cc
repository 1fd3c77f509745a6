#include "commands/table.h"

namespace beachdb::service {

std::span<const CommandSpec> ListCommands() { return {}; }
std::span<const CommandDoc> ListDocs() { return {}; }

}  // namespace beachdb::service
