#include "tools/beach/backup_keys.h"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "archive/encryption/encrypted_store.h"
#include "archive/encryption/key_rotation.h"
#include "archive/long_job_store.h"
#include "base/try.h"
#include "objects/open_store.h"
#include "tools/beach/backup_commands.h"
#include "tools/beach/database.h"
#include "tools/beach/remote.h"
#include "tools/cli/consent.h"

namespace beachdb::tools {
namespace {

// The file is read as a stream, because it may be a pipe from a manager of secrets.
Result<archive::KeyFile> ReadKeyFile(const std::string& path) {
  if (archive::ParseKeyFile(path, "").ok()) {
    return Error(Code::kInvalidArgument,
                 "--key-file: this is a key: put it into a file, and name that file");
  }
  std::string text(archive::kKeyFileBytesMax + 1, '\0');
  std::ifstream in(path, std::ios::binary);
  if (!in.read(text.data(), static_cast<std::streamsize>(text.size())) && !in.eof()) {
    return Error(Code::kInvalidArgument, fmt::format("cannot read the key file {}: {}", path,
                                                     std::generic_category().message(errno)));
  }
  text.resize(static_cast<std::size_t>(in.gcount()));
  return archive::ParseKeyFile(text, path);
}

Outcome RotateArchiveKeys(const Common& common, const BackupArguments& arguments,
                          archive::KeyRemoval removal, Console& console) {
  if (arguments.key_file.empty()) {
    return Error(Code::kInvalidArgument,
                 "--key-file is required; see beach backup rotate-key --help");
  }
  ASSIGN_OR_RETURN(const archive::KeyFile file, ReadKeyFile(arguments.key_file));
  ASSIGN_OR_RETURN(const std::unique_ptr<objects::ObjectStore> store,
                   objects::OpenStore(arguments.repository, SystemEnvironment()));
  NoteOtherOwner(arguments.repository);
  ASSIGN_OR_RETURN(const archive::KeyRotation done, archive::RotateKeys(*store, file, removal));
  if (common.json) {
    console.WriteLine(
        nlohmann::json{{"added", done.added}, {"kept", done.kept}, {"removed", done.removed}}
            .dump());
    return kExitDone;
  }
  for (const std::string& id : done.kept) console.WriteLine("kept the key " + id);
  for (const std::string& id : done.added) console.WriteLine("added the key " + id);
  for (const std::string& id : done.removed) console.WriteLine("removed the key " + id);
  return kExitDone;
}

}  // namespace

void AddKeyFileOption(CLI::App& command, BackupArguments& backup) {
  // With envname, the subcommands that were not chosen would overwrite the option's value.
  if (const char* const path = std::getenv("BEACH_ARCHIVE_KEY_FILE")) backup.key_file = path;
  // An unset variable in a script must not turn the encryption off.
  const auto refuse_empty = [](const std::string& path) -> std::string {
    return path.empty() ? "the path is empty: name the key file" : "";
  };
  command
      .add_option("--key-file", backup.key_file,
                  "the keys of an encrypted archive; default: BEACH_ARCHIVE_KEY_FILE")
      ->check(refuse_empty)
      ->option_text("FILE");
}

void AddBackupRotateKey(CLI::App& parent, CommandLine& line) {
  CLI::App& command = AddBackupSubcommand(
      parent, line, "rotate-key", "change the keys that open an encrypted archive",
      "  beach backup rotate-key s3://backups/shells --key-file old-and-new.key\n"
      "  beach backup rotate-key s3://backups/shells --key-file new.key --yes\n\n"
      "Afterwards, exactly the keys of the file open the archive. One of them must already do so.\n"
      "Add the new key first, give it to all servers, and then remove the old one. The command\n"
      "uploads no data, and the servers keep running. After --yes, a removed key decrypts no\n"
      "later upload, and programs of release 0.5.0 can neither archive nor restore.");
  const CLI::Option* const yes = command.add_flag("--yes")->description(
      "remove the keys that the file lacks, and choose a new data key");
  command.callback([&line, yes] {
    const auto removal =
        *yes && yes->as<bool>() ? archive::KeyRemoval::kAllowed : archive::KeyRemoval::kRefused;
    line.needs_database = false;
    line.run = [&line, removal](Console& console) {
      return RotateArchiveKeys(line.common, line.backup, removal, console);
    };
  });
}

Result<std::unique_ptr<objects::ObjectStore>> OpenBackupStore(const BackupArguments& arguments) {
  archive::KeySource keys;
  if (!arguments.key_file.empty()) {
    ASSIGN_OR_RETURN(archive::KeyFile file, ReadKeyFile(arguments.key_file));
    keys = [file = std::move(file)] { return file; };
  }
  ASSIGN_OR_RETURN(std::unique_ptr<objects::ObjectStore> store,
                   objects::OpenStore(arguments.repository, SystemEnvironment()));
  store = archive::ForLongJob(std::move(store), SystemClock(),
                              {[](const std::string& text) { Say("beach", "note: " + text); }});
  return archive::WithArchiveKeys(std::move(store), std::move(keys), SystemClock());
}

Status CheckKeysOfServerBackup(Remote& server, const BackupArguments& arguments, bool is_uploaded) {
  const bool has_key = !arguments.key_file.empty();
  if (has_key == is_uploaded) return OkStatus();
  const Answer option = server.Call({"CONFIG", "GET", "archive-key-file"});
  bool server_has_key = option.items.size() == 2 && option.items[1].bytes != "";
  if (is_uploaded) {
    if (!option.status.ok()) {
      // A user without CONFIG learns it from a download. That of the backup replaces this one.
      ASSIGN_OR_RETURN(const Answer download, server.Ask({"BEACH.DOWNLOAD"}));
      server_has_key = std::ranges::any_of(
          download.items, [](const Answer& item) { return item.bytes == "encrypted-archive"; });
    }
    if (!server_has_key) return OkStatus();
    return Consent(arguments.force)
        .Ask("the server's archive is encrypted, but this backup is not", "add --key-file");
  }
  RETURN_IF_ERROR(option.status);
  if (server_has_key) return OkStatus();
  return Error(Code::kInvalidArgument,
               "the server would store this backup without encryption: add --download or name a "
               "bucket, or give the nodes of a sharded cluster the option archive-key-file");
}

}  // namespace beachdb::tools
