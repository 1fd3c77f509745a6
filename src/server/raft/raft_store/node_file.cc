#include "raft_store/node_file.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "format/text_line.h"
#include "io/labelled_file.h"
#include "server_base/data_directory.h"

namespace beachdb::cluster {
namespace {

constexpr std::array<std::string_view, 4> kUnfinishedNames = {"none", "recover", "leave", "rejoin"};
constexpr std::string_view kAwaitsPeersSuffix = " awaits-peers";
constexpr std::string_view kDamagedSuffix = " damaged";
constexpr std::string_view kNewcomerSuffix = " newcomer";
constexpr std::string_view kDamagedNodeRemedy =
    "; start the node with an empty data directory, so that it joins as a new member";

std::string NodeLine(const NodeFile& file) {
  const NodeIdentity& id = file.identity;
  const bool has_suffix = id.awaits_peers || id.damaged || id.newcomer || id.sharded;
  return fmt::format("{}{} {} {} {} {:d} {}{}{}{}{}", kNodeLabel,
                     std::max(id.version, has_suffix ? 2u : 1u), IdText(id.node),
                     IdText(id.cluster), IdText(id.replaces), id.diverged,
                     UnfinishedName(file.unfinished), id.awaits_peers ? kAwaitsPeersSuffix : "",
                     id.damaged ? kDamagedSuffix : "", id.newcomer ? kNewcomerSuffix : "",
                     id.sharded ? kShardedSuffix : "");
}

Result<NodeFile> DecodeNodeFile(std::string_view contents) {
  ASSIGN_OR_RETURN(const std::string line, DecodeTextLine(contents, kNodeName));
  std::string_view rest = std::string_view(line).substr(std::min(kNodeLabel.size(), line.size()));
  const auto take_number = [&rest] {
    const std::string_view word = rest.substr(0, rest.find(' '));
    rest.remove_prefix(word.size() < rest.size() ? word.size() + 1 : word.size());
    std::uint64_t number = 0;
    std::from_chars(word.data(), word.data() + word.size(), number, 16);
    return number;
  };
  const std::uint64_t version = take_number();
  if (version > kProtocolVersion) {
    return Error(Code::kNotSupported,
                 fmt::format("NODE: version {}, this build reads {}: use a newer build", version,
                             kProtocolVersion));
  }
  NodeFile file{{take_number(), take_number(), take_number(), take_number() != 0}};
  file.identity.version = static_cast<std::uint32_t>(version);
  file.identity.sharded = rest.ends_with(kShardedSuffix);
  if (file.identity.sharded) rest.remove_suffix(kShardedSuffix.size());
  file.identity.newcomer = rest.ends_with(kNewcomerSuffix);
  if (file.identity.newcomer) rest.remove_suffix(kNewcomerSuffix.size());
  file.identity.damaged = rest.ends_with(kDamagedSuffix);
  if (file.identity.damaged) rest.remove_suffix(kDamagedSuffix.size());
  file.identity.awaits_peers = rest.ends_with(kAwaitsPeersSuffix);
  if (file.identity.awaits_peers) rest.remove_suffix(kAwaitsPeersSuffix.size());
  for (std::size_t i = 0; i < kUnfinishedNames.size(); ++i) {
    if (rest == kUnfinishedNames[i]) file.unfinished = static_cast<Unfinished>(i);
  }
  // Encoding the result again detects every malformed field.
  if (file.identity.node == 0 || NodeLine(file) != line)
    return Error(Code::kCorruption, "NODE: malformed line \"" + EscapeBytes(line, 128) + "\"");
  return file;
}

}  // namespace

std::string_view UnfinishedName(Unfinished operation) {
  return kUnfinishedNames[static_cast<std::size_t>(operation)];
}

Error UnfinishedError(const std::string& directory, Unfinished operation) {
  return {Code::kInvalidArgument,
          fmt::format("{}: `beach cluster {}` was interrupted in this directory: run it again",
                      directory, UnfinishedName(operation))};
}

Result<std::optional<NodeFile>> ReadNodeFile(FileSystem& fs, const std::string& directory) {
  const std::string path = JoinPath(directory, kNodeName);
  ASSIGN_OR_RETURN(const auto contents, ReadLabelledFile(fs, path, kNodeLabel));
  if (!contents) {
    ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
    ASSIGN_OR_RETURN(const NameKind lock, fs.KindOf(JoinPath(directory, kLockName)));
    if (!exists || lock != NameKind::kDirectory) return std::optional<NodeFile>();
    return Error(Code::kCorruption, fmt::format("{} is damaged{}", path, kDamagedNodeRemedy));
  }
  const Result<NodeFile> file = DecodeNodeFile(*contents);
  if (file.ok()) return std::optional(*file);
  const Code code = file.error().code();
  return Error(code, fmt::format("{}/{}{}", directory, file.error().message(),
                                 code == Code::kCorruption ? kDamagedNodeRemedy : ""));
}

Status WriteNodeFile(FileSystem& fs, const std::string& directory, const NodeFile& file) {
  return ReplaceFileDurably(fs, directory, kNodeName, EncodeTextLine(NodeLine(file)));
}

Status ReserveNodeFile(FileSystem& fs, const std::string& directory) {
  constexpr std::uint64_t kNodeFileBytesMax = 256;
  return ReserveReplacement(fs, directory, kNodeName, kNodeFileBytesMax);
}

std::uint64_t RandomId(Environment& environment) {
  std::uint64_t id = 0;
  while (id == 0) id = environment.Seed();
  return id;
}

}  // namespace beachdb::cluster
