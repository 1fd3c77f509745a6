// The replica's side of the replication protocol of Redis 5 and later, and of Valkey:
//
//   replica   PSYNC id offset+1                 or PSYNC ? -1 if it has no data
//   primary   +CONTINUE [id]  commands...       if its backlog still holds that offset
//             +FULLRESYNC id offset  snapshot  commands...
//   replica   REPLCONF ACK offset               regularly
//
//   snapshot = $size CRLF rdb-file  |  $EOF:mark CRLF rdb-file mark     (the mark has 40 bytes)
//
// An offset counts the bytes of the commands. This class is not thread-safe, and returns the errors
// of RedisConnection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "beachdb/result.h"
#include "protocol/request.h"
#include "protocol/resp_parser.h"
#include "tools/migrate/redis_connection.h"

namespace beachdb::tools {

class ReplicaLink {
 public:
  explicit ReplicaLink(RedisConnection connection) : connection_(std::move(connection)) {}

  // Asks for the commands after `offset` of the history `id`, which is empty if the replica has no
  // data. Returns true if they follow, and false if a snapshot comes first.
  Result<bool> Start(const std::string& id, std::uint64_t offset);
  // Asks for a snapshot that no commands follow, as `redis-cli --rdb` does. It replaces Start.
  Status StartSnapshotOnly();

  // Waits for the start of the snapshot. Returns its size, or 0 if the primary does not know it.
  Result<std::uint64_t> AwaitSnapshot();
  // Reads the next bytes of the snapshot. Returns their number, or 0 at its end.
  Result<std::size_t> ReadSnapshot(std::span<char> out);

  // Waits up to `ms` for more bytes of commands, and returns whether any have arrived.
  Result<bool> Receive(std::uint64_t ms) { return connection_.Receive(ms); }
  // Returns the next command that has arrived completely, or no words if there is none. The words
  // are valid until the next call of any function.
  Result<protocol::Arguments> NextCommand();
  Status Acknowledge(std::uint64_t offset);

  const std::string& id() const { return id_; }
  // Returns the offset of the end of the latest command, or of the snapshot.
  std::uint64_t offset() const { return offset_; }

 private:
  RedisConnection connection_;
  std::string id_;
  std::uint64_t offset_ = 0;
  std::string end_mark_;             // empty if the size of the snapshot is known, or at its end
  std::uint64_t snapshot_left_ = 0;  // the unread bytes that are known to belong to the snapshot
  protocol::RespParser parser_;
  protocol::Request request_;
};

}  // namespace beachdb::tools
