#include "commands/table.h"

namespace beachdb::service {

std::span<const CommandSpec> SortedSetCommands() { return {}; }
std::span<const CommandDoc> SortedSetDocs() { return {}; }

}  // namespace beachdb::service
