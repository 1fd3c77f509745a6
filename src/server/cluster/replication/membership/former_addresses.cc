#include "replication/membership/former_addresses.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "base/try.h"
#include "raft_store/member_directory.h"
#include "raft_store/missing_files.h"
#include "server_base/codec.h"
#include "server_base/data_directory.h"

namespace beachdb::cluster {
namespace {

constexpr std::string_view kMovedName = "MOVED";
constexpr std::string_view kMovedLabel = "beachdb-moved 1\n";

std::string MovedFileHead(std::string_view body) {
  return fmt::format("{}{:08x}\n", kMovedLabel, crc32c::Value(body));
}

}  // namespace

Status FormerAddresses::Open(const std::vector<std::string>& seeds) {
  if (seeds.empty()) return OkStatus();
  RETURN_IF_ERROR(Read());
  const Membership& stored = group_.members();
  const Member* const self = stored.Find(context_.id);
  if (self != nullptr && stored.members.size() > 1 &&
      self->addresses.peer != context_.addresses.peer &&
      !Contains(context_.id, self->addresses.peer)) {
    moves_.all.push_back({stored.members});
    is_unsaved_ = true;
  }
  Advance();
  if (!moves_.all.empty()) {
    context_.logger.Info(
        "this node has changed its address and may be a copy, so it looks for the other members "
        "at cluster-peers, and not at their former addresses");
  }
  return OkStatus();
}

void FormerAddresses::Advance() {
  if (std::erase_if(moves_.all, [this](const Move& move) { return IsOver(move); }) > 0)
    is_unsaved_ = true;
  if (!is_unsaved_) return;
  const Status written = Write();
  is_unsaved_ = !written.ok();
  if (!std::exchange(save_fails_, is_unsaved_) && is_unsaved_) {
    context_.logger.Warning("recording the former addresses has failed, and is retried: " +
                            written.error().message());
  }
}

bool FormerAddresses::Contains(NodeId node, const std::string& address) const {
  return std::ranges::any_of(moves_.all, [&](const Move& move) {
    return std::ranges::any_of(move.members, [&](const Member& former) {
      return former.id == node && former.addresses.peer == address;
    });
  });
}

bool FormerAddresses::IsOver(const Move& move) const {
  // A later leader may still undo a change that is not committed.
  bool is_replaced = group_.members_index() <= group_.passed().index;
  for (const Member& former : move.members) {
    const PeerIdentity* const linked = transport_.IdentityOf(former.id);
    if (linked != nullptr && linked->address == former.addresses.peer) return true;
    const Member* const member = group_.members().Find(former.id);
    if (member != nullptr && member->addresses.peer == former.addresses.peer) is_replaced = false;
  }
  return is_replaced;
}

Status FormerAddresses::Read() {
  constexpr std::size_t kFileBytesMax = 16u << 20;
  FileSystem& fs = context_.shard.db.fs();
  const std::string path =
      fmt::format("{}/{}", RaftDirectory(context_.shard.directory), kMovedName);
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
  if (!exists) return OkStatus();
  ASSIGN_OR_RETURN(const std::string contents, fs.ReadFile(path, kFileBytesMax));
  const std::string body = contents.substr(std::min(contents.size(), MovedFileHead("").size()));
  std::optional<Moves> read = Decode<Moves>(body);
  if (read && contents.starts_with(MovedFileHead(body))) {
    moves_ = *std::move(read);
    return OkStatus();
  }
  context_.logger.Warning(path + " is damaged, so all stored addresses count as former ones");
  moves_.all.push_back({group_.members().members});
  is_unsaved_ = true;
  return OkStatus();
}

Status FormerAddresses::Write() const {
  FileSystem& fs = context_.shard.db.fs();
  const std::string folder = RaftDirectory(context_.shard.directory);
  if (moves_.all.empty()) return RemoveMarker(fs, folder, kMovedName);
  const std::string body = Encode(moves_);
  return ReplaceFileDurably(fs, folder, kMovedName, MovedFileHead(body) + body);
}

}  // namespace beachdb::cluster
