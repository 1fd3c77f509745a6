// The server of --connect: its commands, and the files of its database for those commands of
// `beach` that read files.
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
  // The password is that of BEACH_PASSWORD: a command line can be read by everybody.
  static Result<std::unique_ptr<Remote>> Connect(const Common& common);

  Client& client() { return client_; }
  Result<Answer> Ask(const Client::Words& words);
  Result<std::string> AskText(const Client::Words& words);
  // To read alone. Of a path only its last part counts.
  FileSystem& files() { return *files_; }

 private:
  explicit Remote(Client client) : client_(std::move(client)) {}

  Client client_;
  std::unique_ptr<FileSystem> files_;
};

// Where Common::directory lies.
FileSystem& FilesOf(const Common& common);
// A JSON object that a server has sent.
Result<nlohmann::json> ParseReport(const std::string& text);

}  // namespace beachdb::tools
