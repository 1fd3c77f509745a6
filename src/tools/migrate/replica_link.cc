#include "tools/migrate/replica_link.h"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include "base/try.h"
#include "protocol/words.h"

namespace beachdb::tools {
namespace {

// The size of a replication ID, and of the mark at the end of a snapshot.
constexpr std::size_t kReplicationIdSize = 40;

}  // namespace

Result<bool> ReplicaLink::Start(const std::string& id, std::uint64_t offset) {
  // Valkey sends the newest RDB format only to a replica that names a version. The replies are
  // ignored, because both requests are optional.
  const Client::Words options[] = {{"REPLCONF", "capa", "eof", "capa", "psync2"},
                                   {"REPLCONF", "version", "9.0.0"}};
  RETURN_IF_ERROR(connection_.Pipeline(options));
  const std::string next = id.empty() ? "-1" : std::to_string(offset + 1);
  const Client::Words request = {"PSYNC", id.empty() ? std::string_view("?") : id, next};
  RETURN_IF_ERROR(connection_.Send({&request, 1}));
  ASSIGN_OR_RETURN(const std::string line, connection_.ReadLine());
  if (line[0] == '-') {
    Error refusal = connection_.Refusal("PSYNC", line.substr(1));
    if (refusal.code() == Code::kIoError) return refusal;
    return Error(refusal.code(), refusal.message() +
                                     "; the user needs +psync +replconf +info +ping; if the server "
                                     "allows no replicas, use `beach copy --live`");
  }
  const std::size_t space = std::min(line.find(' '), line.size() - 1);
  const std::string_view rest = std::string_view(line).substr(space + 1);
  if (line.starts_with("+CONTINUE") && !id.empty()) {
    // The history gets a new ID when a replica is promoted.
    id_ = rest.size() == kReplicationIdSize ? rest : id;
    offset_ = offset;
    return true;
  }
  if (!line.starts_with("+FULLRESYNC ") || rest.find(' ') != kReplicationIdSize)
    return connection_.Unexpected(line);
  const std::int64_t start =
      protocol::ParseInteger(rest.substr(kReplicationIdSize + 1)).value_or(-1);
  if (start < 0) return connection_.Unexpected(line);
  id_ = rest.substr(0, kReplicationIdSize);
  offset_ = static_cast<std::uint64_t>(start);
  return false;
}

Status ReplicaLink::StartSnapshotOnly() {
  RETURN_IF_ERROR(connection_.Ask({"REPLCONF", "capa", "eof", "rdb-only", "1"}));
  const Client::Words request = {"SYNC"};
  return connection_.Send({&request, 1});
}

Result<std::uint64_t> ReplicaLink::AwaitSnapshot() {
  constexpr std::string_view kMarked = "$EOF:";
  ASSIGN_OR_RETURN(const std::string line, connection_.ReadLine());
  if (line[0] == '-') return connection_.Refusal("to send a snapshot", line.substr(1));
  if (line.starts_with(kMarked) && line.size() == kMarked.size() + kReplicationIdSize) {
    end_mark_ = line.substr(kMarked.size());
    return std::uint64_t{0};
  }
  const std::int64_t size = protocol::ParseInteger(line.substr(1)).value_or(-1);
  if (line[0] != '$' || size < 0) return connection_.Unexpected(line);
  return snapshot_left_ = static_cast<std::uint64_t>(size);
}

Result<std::size_t> ReplicaLink::ReadSnapshot(std::span<char> out) {
  while (snapshot_left_ == 0 && !end_mark_.empty()) {
    const std::string_view bytes = connection_.buffered();
    const std::size_t mark = bytes.find(end_mark_);
    if (mark == 0) {
      connection_.Consume(std::exchange(end_mark_, {}).size());
    } else if (mark != std::string_view::npos) {
      snapshot_left_ = mark;
    } else if (bytes.size() > end_mark_.size()) {
      snapshot_left_ = bytes.size() - end_mark_.size();  // The rest may be the start of the mark.
    } else {
      RETURN_IF_ERROR(connection_.ReceiveMore());
    }
  }
  if (snapshot_left_ == 0) return std::size_t{0};
  if (connection_.buffered().empty()) RETURN_IF_ERROR(connection_.ReceiveMore());
  const std::size_t got =
      connection_.buffered().copy(out.data(), std::min<std::uint64_t>(out.size(), snapshot_left_));
  connection_.Consume(got);
  snapshot_left_ -= got;
  return got;
}

Result<protocol::Arguments> ReplicaLink::NextCommand() {
  constexpr std::size_t kCommandBytesMax = 1u << 30;
  do {
    if (connection_.buffered().empty()) return protocol::Arguments();
    const Result<std::size_t> size =
        parser_.Parse(connection_.buffered(), kCommandBytesMax, request_);
    if (!size.ok())
      return size.error().WithContext(fmt::format("the command at offset {} of Redis: ", offset_));
    if (*size == 0) return protocol::Arguments();
    connection_.Consume(*size);
    offset_ += *size;
  } while (request_.args.empty());
  return protocol::Arguments(request_.args);
}

Status ReplicaLink::Acknowledge(std::uint64_t offset) {
  const std::string number = std::to_string(offset);
  const Client::Words request = {"REPLCONF", "ACK", number};
  return connection_.Send({&request, 1});
}

}  // namespace beachdb::tools
