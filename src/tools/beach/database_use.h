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
#include "tools/beach/remote.h"

namespace beachdb::tools {

// Iterates over a range of a local or remote database in one direction.
class Records {
 public:
  Records(Iterator iterator, ScanOrder order) : local_(std::move(iterator)), order_(order) {
    order == ScanOrder::kForward ? local_->SeekToFirst() : local_->SeekToLast();
  }
  explicit Records(ClientScan scan) : remote_(std::move(scan)) {}

  bool Valid() const { return local_ ? local_->Valid() : remote_->Valid(); }
  void Next() {
    if (!local_) return remote_->Next();
    order_ == ScanOrder::kForward ? local_->Next() : local_->Prev();
  }
  std::string_view key() const { return local_ ? local_->key() : remote_->key(); }
  std::string_view value() const { return local_ ? local_->value() : remote_->value(); }
  std::uint64_t expires_at_ms() const {
    return local_ ? local_->expires_at_ms() : remote_->expires_at_ms();
  }
  std::uint64_t expires_at() const {
    return local_ ? local_->expires_at() : (expires_at_ms() + 999) / 1000;
  }
  Status status() const { return local_ ? local_->status() : remote_->status(); }

 private:
  std::optional<Iterator> local_;
  std::optional<ClientScan> remote_;
  ScanOrder order_ = ScanOrder::kForward;
};

class DatabaseUse {
 public:
  explicit DatabaseUse(Db own) : own_(std::move(own)) {}
  explicit DatabaseUse(Db* kept) : kept_(kept) {}
  explicit DatabaseUse(Remote* remote) : remote_(remote) {}

  Result<std::optional<std::string>> Get(std::string_view key);
  Status Write(const WriteBatch& batch);
  Records Walk(const IteratorOptions& options, ScanOrder order = ScanOrder::kForward);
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
