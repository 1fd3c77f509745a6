#include "commands/table.h"

namespace beachdb::service {

std::span<const CommandSpec> HashCommands() { return {}; }
std::span<const CommandDoc> HashDocs() { return {}; }

}  // namespace beachdb::service
