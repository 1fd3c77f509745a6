// The connection to the server that --connect names. It sends commands, and gives read-only access
// to the server's database files for the `beach` commands that inspect files.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include <nlohmann/json_fwd.hpp>

#include "beachdb/client.h"
#include "io/file_system.h"
#include "tools/beach/commands.h"

namespace beachdb::tools {

class Remote {
 public:
  // Connects and logs in. The password comes from BEACH_PASSWORD, because other users can read the
  // command line of a process.
  static Result<std::unique_ptr<Remote>> Connect(const Common& common);

  Client& client() { return client_; }
  Result<Answer> Ask(const Client::Words& words);
  Result<std::string> AskText(const Client::Words& words);
  // Returns a read-only file system that shows the server's database directory. It ignores the
  // directory part of a path and uses only the file name.
  FileSystem& files() { return *files_; }

 private:
  explicit Remote(Client client) : client_(std::move(client)) {}

  Client client_;
  std::unique_ptr<FileSystem> files_;
};

// Returns the file system that holds the database: the server's, or the local one.
FileSystem& FilesOf(const Common& common);
// Parses a JSON object that a server sent. Fails with kIoError if the text is anything else.
Result<nlohmann::json> ParseReport(const std::string& text);

}  // namespace beachdb::tools
