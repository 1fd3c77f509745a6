// The connection to the server that --connect names. It sends commands, and gives read-only access
// to the server's database files for the `beach` commands that inspect files.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "beachdb/client.h"
#include "io/file_system.h"
#include "rdb_keys/remote_scan.h"
#include "tools/beach/commands.h"

namespace beachdb::tools {

class Remote final : public rdb_keys::ScanConnection {
 public:
  // Connects to the server and logs in with ServerPassword. `deadline_ms` is the timeout of each
  // request, as in ClientOptions.
  static Result<std::unique_ptr<Remote>> Connect(const Common& common,
                                                 std::uint32_t deadline_ms = 0);

  Client& client() { return client_; }
  Answer Call(const Client::Words& words) override { return client_.Call(words); }
  std::vector<Answer> Pipeline(std::span<const Client::Words> requests) override {
    return client_.Pipeline(requests);
  }
  Result<Answer> Ask(const Client::Words& words);
  Result<std::string> AskText(const Client::Words& words);

  // Returns whether the server belongs to a sharded cluster. Returns an error if the connection
  // leads to its redis-cluster-port, where scans and counts cover only some shards.
  Result<bool> IsSharded();
  // Makes the engine commands and files() use the node's replica of this shard. 0 undoes that.
  Status ChooseShard(cluster::ShardNumber shard);
  // Works like Ask, for a command that accepts the arguments SHARD and a number.
  Result<Answer> AskEngine(Client::Words words);
  // Lets a sharded cluster keep the order of this connection's pipelines only within each slot. The
  // dry run of sharding then also ignores its batches, so write them with WriteAcrossSlots.
  Status AllowSlotOrder();
  // Writes the batch atomically. If a sharded cluster refuses it because it spans slots, and it has
  // no preconditions, each of its operations becomes a write of its own.
  Status WriteAcrossSlots(const WriteBatch& batch);

  // Returns a read-only file system that gives access to the files in the server's database
  // directory. The file system looks files up by name, and ignores the directory part of a path.
  FileSystem& files() { return *files_; }

 private:
  explicit Remote(Client client) : client_(std::move(client)) {}

  Client client_;
  std::unique_ptr<FileSystem> files_;
  std::string shard_;  // the number of the chosen shard, or empty
};

// Returns the password for the server, or an empty string. It comes from the first of
// --password-file, BEACH_PASSWORD and BEACH_PASSWORD_FILE that is set. No option takes the password
// itself, because other users can read a process's command line.
Result<std::string> ServerPassword(const Common& common);
// Returns the file system that holds the database: the server's, or the local one.
FileSystem& FilesOf(const Common& common);
// Returns the numbers of the logical databases that hold keys.
// REQUIRES: the connection uses database 0.
Result<std::vector<int>> DatabasesWithKeys(Remote& server);
// Parses a JSON object that a server sent. Fails with kIoError if the text is not a JSON object.
Result<nlohmann::json> ParseReport(const std::string& text);

}  // namespace beachdb::tools
