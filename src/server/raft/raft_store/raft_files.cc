#include "raft_store/raft_files.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include <fmt/format.h>

#include "base/coding.h"
#include "base/failpoint.h"
#include "base/try.h"
#include "format/member_files.h"

namespace beachdb::cluster {

std::string DirectoryAbove(std::string_view path) {
  while (path.size() > 1 && path.ends_with('/')) path.remove_suffix(1);
  const std::size_t slash = path.rfind('/');
  if (slash == std::string_view::npos) return ".";
  return std::string(path.substr(0, std::max<std::size_t>(slash, 1)));
}

std::string RaftFilePath(const std::string& directory, std::uint64_t number,
                         std::string_view suffix) {
  return fmt::format("{}/{:06}{}", directory, number, suffix);
}

Result<std::vector<std::uint64_t>> ListRaftFiles(FileSystem& fs, const std::string& directory,
                                                 std::string_view suffix) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(directory));
  std::vector<std::uint64_t> numbers;
  for (const std::string& name : names) {
    std::uint64_t number = 0;
    std::from_chars(name.data(), name.data() + name.size(), number);
    if (RaftFilePath("", number, suffix) == "/" + name) numbers.push_back(number);
  }
  std::sort(numbers.begin(), numbers.end());
  return numbers;
}

Status CreateRaftDirectory(FileSystem& fs, const std::string& directory) {
  RETURN_IF_ERROR(fs.CreateDirectory(directory));
  // FAILPOINT: raft_parent_sync
  return SyncStep("raft_parent_sync", [&] { return fs.SyncDirectory(DirectoryAbove(directory)); });
}

DatabaseId GroupIdentity(GroupId group) {
  DatabaseId identity{};
  char* bytes = reinterpret_cast<char*>(identity.data());
  StoreFixed64(bytes, group.cluster);
  StoreFixed32(bytes + 8, group.group);
  return identity;
}

GroupId GroupOfIdentity(const DatabaseId& identity) {
  const char* bytes = reinterpret_cast<const char*>(identity.data());
  return {LoadFixed64(bytes), LoadFixed32(bytes + 8)};
}

Status CheckFileGroup(GroupId found, GroupId want) {
  if (found == want) return OkStatus();
  return Error(Code::kCorruption,
               fmt::format("the file belongs to cluster {}, group {}, but this node belongs to "
                           "cluster {}, group {}",
                           IdText(found.cluster), found.group, IdText(want.cluster), want.group));
}

Error RaftFileError(const std::string& path, std::uint64_t offset, const Error& cause) {
  const auto name_of = [](const std::string& one) { return one.substr(one.rfind('/') + 1); };
  const std::string problem = fmt::format("{} at offset {}: {}", path, offset, cause.message());
  if (name_of(DirectoryAbove(path)).starts_with(kNodeLogPrefix)) return {cause.code(), problem};
  std::string arguments = DirectoryAbove(DirectoryAbove(path));
  const std::string name = name_of(arguments);
  if (const std::string above = DirectoryAbove(arguments);
      name_of(above) == kShardsFolder && name.find_first_not_of("0123456789") == std::string::npos)
    arguments = DirectoryAbove(above) + " --shard " + name;
  return {cause.code(),
          fmt::format("{0}; to discard this node's copy of the data and fetch it from the other "
                      "members, run `beach cluster rejoin {1}`. If they have no quorum, `beach "
                      "cluster recover {1}` continues with the entries that are still readable",
                      problem, arguments)};
}

Error RaftFileDamage(const std::string& path, std::uint64_t offset, std::string cause) {
  return RaftFileError(path, offset, Error(Code::kCorruption, std::move(cause)));
}

}  // namespace beachdb::cluster
