// Gives the `beach` commands one interface to their database. The database may have been opened by
// the command itself, may be kept open by the repl, or may be on a server. The methods behave like
// those of Db.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "beachdb/client.h"
#include "beachdb/db.h"
#include "tools/beach/records.h"
#include "tools/beach/remote.h"
#include "types/metadata.h"

namespace beachdb::tools {

class DatabaseUse {
 public:
  explicit DatabaseUse(Db own) : own_(std::move(own)) {}
  explicit DatabaseUse(Db* kept) : kept_(kept) {}
  explicit DatabaseUse(Remote* remote) : remote_(remote) {}

  Result<std::optional<std::string>> Get(std::string_view key);
  Status Write(const WriteBatch& batch);
  // Works like Write, but is not atomic across the slots of a sharded cluster.
  Status WriteAcrossSlots(const WriteBatch& batch) {
    return remote_ != nullptr ? remote_->WriteAcrossSlots(batch) : local().Write(batch);
  }
  // Scans the keys of users. It includes the server's own records only if the range starts within
  // their prefix.
  Records Walk(const IteratorOptions& options, ScanOrder order = ScanOrder::kForward);
  Records Walk(const IteratorOptions& options, ScanOrder order, ServerRecords included);
  // Returns a scan of the one key.
  Records WalkKey(std::string_view key);
  // Returns the metadata of the collection under `key`, or nullopt if the key holds no collection.
  Result<std::optional<types::Metadata>> MetadataOf(std::string_view key);
  Result<std::vector<KeyVersion>> History(std::string_view key);
  Status Flush();
  Status CompactRange(std::string_view from, std::string_view to);
  Status Checkpoint(const std::string& directory);
  Result<VerifyReport> Verify(const VerifyOptions& options);

  struct TableSizes {
    std::uint64_t files = 0;
    std::uint64_t bytes = 0;
  };
  Result<TableSizes> Tables();

  // Returns the local database. Do not call this method if the command is connected to a server.
  Db& local() { return own_ ? *own_ : *kept_; }
  // Closes the database if this command opened it. A database that the repl keeps open between
  // commands is not closed.
  Status Close() { return own_ ? own_->Close() : OkStatus(); }

 private:
  std::optional<Db> own_;
  Db* kept_ = nullptr;
  Remote* remote_ = nullptr;
};

}  // namespace beachdb::tools
