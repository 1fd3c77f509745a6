// Reads several logical databases of a server at one snapshot, so that a key that moves between
// them is seen exactly once. It serves one RemoteScan after another with a single open scan.
//
// This class is not thread-safe. The connection must outlive it, and must use database 0.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "rdb_keys/remote_scan.h"
#include "service/keyspace.h"
#include "tools/beach/remote.h"

namespace beachdb::tools {

class ServerSnapshot final : public rdb_keys::ScanConnection {
 public:
  // Takes the snapshot. Returns null if the server cannot reuse a scan. The user needs the right to
  // read `range`.
  static Result<std::unique_ptr<ServerSnapshot>> Take(Remote& server,
                                                      const service::KeyRange& range);
  ~ServerSnapshot() override;
  ServerSnapshot(const ServerSnapshot&) = delete;
  ServerSnapshot& operator=(const ServerSnapshot&) = delete;

  // Chooses the database of the next scan.
  void Select(int database) { database_ = std::to_string(database); }

  // REQUIRES: the request is BEACH.OPEN.
  Answer Call(const Client::Words& words) override;
  std::vector<Answer> Pipeline(std::span<const Client::Words> requests) override;

 private:
  ServerSnapshot(Remote& server, std::string scan) : server_(server), scan_(std::move(scan)) {}

  Remote& server_;
  const std::string scan_;
  std::string database_ = "0";
};

}  // namespace beachdb::tools
