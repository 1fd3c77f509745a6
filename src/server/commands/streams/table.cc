#include "commands/table.h"

namespace beachdb::service {

std::span<const CommandSpec> StreamCommands() { return {}; }
std::span<const CommandDoc> StreamDocs() { return {}; }

}  // namespace beachdb::service
