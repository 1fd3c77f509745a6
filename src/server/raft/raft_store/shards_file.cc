#include "raft_store/shards_file.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "format/text_line.h"
#include "server_base/data_directory.h"

namespace beachdb::cluster {
namespace {

constexpr std::uint64_t kShardsFileVersion = 1;
constexpr std::uint64_t kShardsFileBytesMax = 4u << 20;
constexpr std::array<std::string_view, 3> kEntryStateNames = {"held", "deleted", "retired"};

std::string_view TakeWord(std::string_view& words) {
  const std::string_view word = words.substr(0, words.find(' '));
  words.remove_prefix(std::min(word.size() + 1, words.size()));
  return word;
}

// Returns 0 if the next word is not a number of this type.
template <typename Number>
Number TakeNumber(std::string_view& words, int base = 10) {
  const std::string_view word = TakeWord(words);
  Number number = 0;
  std::from_chars(word.data(), word.data() + word.size(), number, base);
  return number;
}

Result<std::string> TakeCheckedLine(std::string_view& contents) {
  const std::size_t end = contents.find('\n');
  const std::string_view line =
      end == std::string_view::npos ? contents : contents.substr(0, end + 1);
  contents.remove_prefix(line.size());
  return DecodeTextLine(line, kShardsName);
}

Error MalformedShardsLine(std::string_view line) {
  return {Code::kCorruption, "SHARDS: malformed line \"" + EscapeBytes(line, 128) + "\""};
}

Status DecodeShardsEntry(std::string_view line, ShardsFile& file) {
  std::string_view words = line;
  const auto shard = TakeNumber<ShardNumber>(words);
  const auto generation = TakeNumber<std::uint64_t>(words);
  const auto* const name = std::ranges::find(kEntryStateNames, words);
  if (!IsShardNumber(shard) || name == kEntryStateNames.end()) return MalformedShardsLine(line);
  const auto state = static_cast<ShardsFile::State>(name - kEntryStateNames.begin());
  const bool is_retired = state == ShardsFile::State::kRetired;
  if (is_retired ? !CanSplit(shard) : generation == 0 || shard == kRootShard)
    return MalformedShardsLine(line);
  if (is_retired) {
    file.Retire(shard);
  } else {
    file.shards[shard] = {generation, state};
  }
  return OkStatus();
}

}  // namespace

std::uint64_t ShardsFile::GenerationOf(ShardNumber shard) const {
  const auto found = shards.find(shard);
  return found == shards.end() ? 0 : found->second.generation;
}

bool ShardsFile::Holds(ShardNumber shard) const {
  const auto found = shards.find(shard);
  return found != shards.end() && found->second.state == State::kHeld;
}

bool ShardsFile::IsRetired(ShardNumber shard) const {
  return std::ranges::any_of(shards, [shard](const auto& listed) {
    return listed.second.state == State::kRetired &&
           (listed.first == shard || DescendsFrom(listed.first, shard));
  });
}

std::vector<ShardNumber> ShardsFile::LatestRetired() const {
  std::vector<ShardNumber> retired;
  for (const auto& [shard, entry] : shards) {
    if (entry.state == State::kRetired) retired.push_back(shard);
  }
  return retired;
}

void ShardsFile::Retire(ShardNumber shard) {
  if (IsRetired(shard)) return;
  std::erase_if(shards, [shard](const auto& listed) { return DescendsFrom(shard, listed.first); });
  shards[shard] = {0, State::kRetired};
}

std::string EncodeShardsFile(const ShardsFile& file) {
  std::string contents =
      EncodeTextLine(fmt::format("{}{} {} {} {}", kShardsLabel, kShardsFileVersion,
                                 IdText(file.node), file.layout.kinds, file.shards.size()));
  for (const auto& [shard, entry] : file.shards) {
    contents +=
        EncodeTextLine(fmt::format("{} {} {}", shard, entry.generation,
                                   kEntryStateNames[static_cast<std::size_t>(entry.state)]));
  }
  return contents;
}

Result<ShardsFile> DecodeShardsFile(std::string_view contents) {
  std::string_view rest = contents;
  ASSIGN_OR_RETURN(const std::string header, TakeCheckedLine(rest));
  if (!header.starts_with(kShardsLabel)) return MalformedShardsLine(header);
  std::string_view words = std::string_view(header).substr(kShardsLabel.size());
  if (const auto version = TakeNumber<std::uint64_t>(words); version > kShardsFileVersion) {
    return Error(Code::kNotSupported,
                 fmt::format("SHARDS: version {}, this build reads {}: use a newer build", version,
                             kShardsFileVersion));
  }
  ShardsFile file{.node = TakeNumber<NodeId>(words, 16)};
  file.layout.kinds = TakeWord(words);
  if (file.node == 0 || !file.layout.is_valid()) return MalformedShardsLine(header);
  while (!rest.empty()) {
    ASSIGN_OR_RETURN(const std::string line, TakeCheckedLine(rest));
    RETURN_IF_ERROR(DecodeShardsEntry(line, file));
  }
  // Encoding the result again detects every other fault.
  if (EncodeShardsFile(file) != contents)
    return Error(Code::kCorruption, "SHARDS: a line is missing, repeated, misplaced or malformed");
  return file;
}

Result<std::optional<ShardsFile>> ReadShardsFile(FileSystem& fs, const std::string& directory) {
  const std::string path = JoinPath(directory, kShardsName);
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
  if (!exists) return std::optional<ShardsFile>();
  ASSIGN_OR_RETURN(const std::string contents, fs.ReadFile(path, kShardsFileBytesMax));
  ASSIGN_OR_RETURN(ShardsFile file, DecodeShardsFile(contents).WithContext(directory + "/"));
  return std::optional(std::move(file));
}

Status WriteShardsFile(FileSystem& fs, const std::string& directory, const ShardsFile& file) {
  RETURN_IF_ERROR(ReplaceFileDurably(fs, directory, kShardsName, EncodeShardsFile(file)));
  return ReserveShardsFile(fs, directory, file);
}

Status ReserveShardsFile(FileSystem& fs, const std::string& directory, const ShardsFile& file) {
  constexpr std::uint64_t kLineBytesMax = 64;  // A deletion or a retirement adds at most one line.
  const Status reserved =
      ReserveReplacement(fs, directory, kShardsName, EncodeShardsFile(file).size() + kLineBytesMax);
  return reserved.ok() || reserved.error().code() == Code::kNoSpace ? OkStatus() : reserved;
}

}  // namespace beachdb::cluster
