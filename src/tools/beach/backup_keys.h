// The option --key-file of `beach backup`, and the subcommand `rotate-key`.
#pragma once

#include <memory>

#include "objects/object_store.h"
#include "tools/beach/commands.h"
#include "tools/beach/declarations.h"

namespace beachdb::tools {

void AddKeyFileOption(CLI::App& command, BackupArguments& backup);
void AddBackupRotateKey(CLI::App& parent, CommandLine& line);

// Opens the store that the arguments name, with their key file if they have one.
Result<std::unique_ptr<objects::ObjectStore>> OpenBackupStore(const BackupArguments& arguments);
// Refuses a backup that would be plain despite --key-file, or without --force although the server
// has a key. `is_uploaded` says whether this program stores the backup.
Status CheckKeysOfServerBackup(Remote& server, const BackupArguments& arguments, bool is_uploaded);

}  // namespace beachdb::tools
