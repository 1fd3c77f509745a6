// Keeps the files that Redis would read, while a server runs. It publishes each snapshot as
// dbfilename. For a server that starts like Redis with `appendonly yes`, a copy of the snapshot
// also becomes the base of the append-only files.
//
// Invariants, which hold after a crash at any step:
//   1. The marker lists a file before that file has a name that Redis reads, so the next start
//      never takes the server's own file for a new one.
//   2. The stored position is never ahead of the published files.
//   3. The manifest has the line that makes Redis refuse it before the first write, and until a
//      graceful stop at which the append-only files have all writes. A node never removes it.
//
// Thread safety: none. One thread at a time may use the object.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "beachdb/result.h"
#include "io/file_system.h"
#include "predecessor/fingerprint.h"
#include "predecessor/marker.h"
#include "service/service.h"

namespace beachdb::predecessor {

class RedisDirectory {
 public:
  explicit RedisDirectory(service::Service& node) : node_(node) {}

  // Makes Redis refuse the append-only files, and removes the rest of an interrupted save. The
  // server must not start after an error. REQUIRES: the database is open, and a standalone server
  // has not written to it.
  Status Open();

  std::string snapshot_path() const;
  // Returns whether the save that has begun also copies its file to the append-only files.
  bool writes_base() const { return writes_base_; }
  // Returns whether Open has found no snapshot, although the server has loaded or written one.
  bool has_lost_snapshot() const { return has_lost_snapshot_; }
  // Returns when the server wrote the snapshot that is there, in seconds since 1970, or 0.
  std::uint64_t saved_at() const { return marker_.saved_at; }
  // Returns the program whose files were last loaded, such as "valkey 9.1.0", or an empty string.
  const std::string& program() const { return marker_.program; }
  // Returns whether the files that Redis would read have all keys and functions of the database.
  // The result is false in a cluster, and if the files cannot be read.
  bool HasAllWrites() const;

  // Creates an empty temporary file beside the snapshot. Call this before taking the snapshot of
  // the engine, and later call Publish or Abandon.
  Result<std::unique_ptr<File>> Begin();
  // Syncs the file, and replaces the snapshot with it atomically and durably. `seqno` is that of
  // the engine's snapshot, up to which the WAL must be synced. A cluster's node ignores it. An
  // error removes the temporary file.
  Status Publish(std::unique_ptr<File> file, std::uint64_t seqno);
  // Removes the temporary file. A failure is only logged.
  void Abandon();

  // Lets Redis read the append-only files again if they have all writes. REQUIRES: the database is
  // open, and nothing writes to it any more.
  Status Close();

 private:
  bool is_cluster() const { return settings_.cluster != service::kClusterOff; }
  // CONFIG SET may turn the result to true at any time.
  bool keeps_append_only_files() const;
  std::string temporary_path() const;
  Status WriteMarker() const;
  Status CheckPosition() const;
  Status ExamineAndBlock();
  // Returns the fingerprints of those files that have the present state, if any snapshot had it.
  std::optional<Fingerprints> FilesWithAllWrites() const;
  // Refuses a save that would destroy data that no database has, or keeps a copy of that data.
  Status ProtectUnknownFiles();
  Status Replace(std::uint64_t seqno);

  service::Service& node_;
  const service::Settings& settings_ = node_.settings;
  FileSystem& fs_ = node_.environment.file_system();
  Marker marker_;
  bool is_blocked_ = false;
  bool writes_base_ = false;
  bool has_lost_snapshot_ = false;
};

}  // namespace beachdb::predecessor
