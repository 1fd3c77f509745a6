#include "raft_store/vote_file.h"

#include <string_view>
#include <utility>

#include "base/coding.h"
#include "base/failpoint.h"
#include "base/try.h"
#include "format/file_header.h"
#include "raft_store/raft_files.h"
#include "server_base/data_directory.h"

namespace beachdb::cluster {
namespace {

constexpr std::string_view kVoteMagic = "BEACHVOT";
constexpr std::size_t kVoteCopySize = 28;
constexpr std::size_t kVoteFileSize = 5 * 4096;

std::string EncodeVoteCopy(GroupId group, std::size_t place, VoteCopies::Copy copy) {
  std::string out;
  PutFixed64(out, copy.sequence);
  PutFixed64(out, copy.vote.term);
  PutFixed64(out, copy.vote.node);
  const std::uint32_t seed = IdentityChecksum({GroupIdentity(group), 0});
  PutFixed32(out, BoundChecksum(seed, VoteCopies::OffsetOf(place), out));
  return out;
}

// Writes both copies of a slot with one call.
Status WriteVoteSlot(File& file, GroupId group, VoteCopies::Copy copy) {
  const std::size_t place = 2 * (copy.sequence % 2);
  std::string bytes = EncodeVoteCopy(group, place, copy);
  bytes.resize(VoteCopies::OffsetOf(place + 1) - VoteCopies::OffsetOf(place));
  bytes += EncodeVoteCopy(group, place + 1, copy);
  return file.WriteAt(VoteCopies::OffsetOf(place), bytes);
}

Status CreateVoteFile(FileSystem& fs, const std::string& path, GroupId group, std::uint64_t owner,
                      Vote vote) {
  std::string bytes = EncodeFileHeader(
      {.magic = std::string(kVoteMagic), .identity = {GroupIdentity(group), owner}});
  for (std::size_t place = 0; place < 4; ++place) {
    bytes.resize(VoteCopies::OffsetOf(place));
    bytes += EncodeVoteCopy(group, place, {place / 2, vote});
  }
  bytes.resize(kVoteFileSize);
  // FAILPOINT: raft_vote_create_sync
  RETURN_IF_ERROR(fs.WriteFileSynced(path + ".tmp", bytes, "raft_vote_create_sync"));
  // FAILPOINT: raft_vote_rename
  return Step("raft_vote_rename", [&] { return fs.Rename(path + ".tmp", path); });
}

// Gives a valid file that has no owner the same vote under `owner`. That can wait on a full disk.
Status ClaimVoteFile(FileSystem& fs, const std::string& path, GroupId group, std::uint64_t owner) {
  ASSIGN_OR_RETURN(const VoteCopies found, ReadVoteCopies(fs, path));
  if (found.owner != 0 || found.group != group) return OkStatus();
  ASSIGN_OR_RETURN(const VoteCopies::Copy newest, found.Newest(path));
  Status replaced = CreateVoteFile(fs, path, group, owner, newest.vote);
  if (replaced.ok() || replaced.error().code() != Code::kNoSpace) return replaced;
  return RemoveTree(fs, path + ".tmp");
}

// Makes both copies of each slot valid, equal and durable. Each copy is written alone, and the bad
// one first, so that a second torn write cannot spoil the only good copy. Good copies are written
// too, because a sync that failed in the previous process may have left them only in memory.
Status RepairVoteFile(File& file, const VoteCopies& found) {
  for (std::size_t slot = 0; slot < 2; ++slot) {
    const std::optional<VoteCopies::Copy> good = found.InSlot(slot);
    const std::size_t first = found.copies[2 * slot] == good ? 2 * slot + 1 : 2 * slot;
    for (const std::size_t place : {first, first ^ 1}) {
      RETURN_IF_ERROR(
          file.WriteAt(VoteCopies::OffsetOf(place), EncodeVoteCopy(found.group, place, *good)));
      // FAILPOINT: raft_vote_recover_sync
      RETURN_IF_ERROR(SyncStep("raft_vote_recover_sync", [&] { return file.Sync(); }));
    }
  }
  return OkStatus();
}

}  // namespace

std::optional<VoteCopies::Copy> VoteCopies::InSlot(std::size_t slot) const {
  const std::optional<Copy>& one = copies[2 * slot];
  const std::optional<Copy>& other = copies[2 * slot + 1];
  return !one || (other && other->sequence > one->sequence) ? other : one;
}

Result<VoteCopies::Copy> VoteCopies::Newest(const std::string& path) const {
  Copy newest;
  for (std::size_t slot = 0; slot < 2; ++slot) {
    const std::optional<Copy> copy = InSlot(slot);
    if (!copy) {
      return RaftFileDamage(path, OffsetOf(2 * slot),
                            "both copies of a vote are damaged, and it may be the latest vote");
    }
    if (copy->sequence >= newest.sequence) newest = *copy;
  }
  return newest;
}

Result<VoteCopies> ReadVoteCopies(FileSystem& fs, const std::string& path) {
  ASSIGN_OR_RETURN(const auto file, fs.Open(path, OpenMode::kRead));
  std::string bytes(kVoteFileSize, '\0');
  ASSIGN_OR_RETURN(const std::size_t got, file->ReadAt(0, bytes));
  const Result<FileHeader> header = DecodeFileHeader({bytes.data(), got}, kVoteMagic);
  if (!header.ok()) return RaftFileError(path, 0, header.error());
  VoteCopies found{GroupOfIdentity(header->identity.database), header->identity.number, {}};
  for (std::size_t place = 0; place < found.copies.size(); ++place) {
    const char* p = bytes.data() + VoteCopies::OffsetOf(place);
    const VoteCopies::Copy copy{LoadFixed64(p), {LoadFixed64(p + 8), LoadFixed64(p + 16)}};
    if (copy.sequence % 2 == place / 2 &&
        EncodeVoteCopy(found.group, place, copy) == std::string_view(p, kVoteCopySize)) {
      found.copies[place] = copy;
    }
  }
  return found;
}

Result<std::unique_ptr<VoteFile>> VoteFile::Open(FileSystem& fs, const std::string& directory,
                                                 GroupId group, std::uint64_t owner) {
  RETURN_IF_ERROR(CreateRaftDirectory(fs, directory));
  const std::string path = VoteFilePath(directory);
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
  if (!exists) RETURN_IF_ERROR(CreateVoteFile(fs, path, group, owner, {}));
  if (exists && owner != 0) RETURN_IF_ERROR(ClaimVoteFile(fs, path, group, owner));
  // FAILPOINT: raft_vote_directory_sync
  RETURN_IF_ERROR(
      SyncStep("raft_vote_directory_sync", [&] { return fs.SyncDirectory(directory); }));

  ASSIGN_OR_RETURN(const VoteCopies found, ReadVoteCopies(fs, path));
  if (const Status own = CheckFileGroup(found.group, group); !own.ok())
    return RaftFileError(path, 0, own.error());
  if (owner != 0 && found.owner != 0 && found.owner != owner)
    return RaftFileDamage(path, 0, "the vote is that of another member, or of an earlier one");
  ASSIGN_OR_RETURN(const VoteCopies::Copy newest, found.Newest(path));
  ASSIGN_OR_RETURN(auto file, fs.Open(path, OpenMode::kReadWrite));
  if (exists) RETURN_IF_ERROR(RepairVoteFile(*file, found));
  return std::unique_ptr<VoteFile>(new VoteFile(std::move(file), group, newest));
}

VoteFile::VoteFile(std::unique_ptr<File> file, GroupId group, VoteCopies::Copy current)
    : file_(std::move(file)), group_(group), current_(current) {}

Vote VoteFile::vote() const { return current_.vote; }

Status VoteFile::Store(Vote vote) {
  const VoteCopies::Copy next{current_.sequence + 1, vote};
  RETURN_IF_ERROR(WriteVoteSlot(*file_, group_, next));
  // FAILPOINT: raft_vote_sync
  RETURN_IF_ERROR(SyncStep("raft_vote_sync", [&] { return file_->Sync(); }));
  current_ = next;
  return OkStatus();
}

}  // namespace beachdb::cluster
