#include "daemon/flag_file.h"

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "base/try.h"
#include "format/file_names.h"
#include "server_base/codec.h"
#include "server_base/data_directory.h"

namespace beachdb::server {
namespace {

constexpr std::string_view kFlagFileLabel = "beachdb-flags 1\n";

struct FlagFileBody {
  std::string database;
  std::vector<service::OptionValue> flags;

  static void Fields(auto& self, auto& visit) { visit(self.database, self.flags); }
};

std::string FlagFileTrailer(std::string_view covered) {
  return fmt::format("{:08x}\n", crc32c::Value(covered));
}

}  // namespace

std::string EncodeFlagFile(const RememberedFlags& remembered) {
  FlagFileBody body{remembered.database, {}};
  for (const auto& [name, value] : remembered.flags) body.flags.push_back({name, value});
  const std::string covered = std::string(kFlagFileLabel) + cluster::Encode(body);
  return covered + FlagFileTrailer(covered);
}

Result<RememberedFlags> DecodeFlagFile(std::string_view contents) {
  constexpr std::size_t kTrailerSize = 9;
  const Error damaged(Code::kCorruption, "the file is damaged, or is of a newer release");
  if (!contents.starts_with(kFlagFileLabel) ||
      contents.size() < kFlagFileLabel.size() + kTrailerSize)
    return damaged;
  const std::string_view covered = contents.substr(0, contents.size() - kTrailerSize);
  if (!contents.ends_with(FlagFileTrailer(covered))) return damaged;
  auto body = cluster::Decode<FlagFileBody>(covered.substr(kFlagFileLabel.size()));
  if (!body) return damaged;
  return RememberedFlags{std::move(body->database), service::OptionMapOf(body->flags)};
}

Result<std::optional<RememberedFlags>> ReadFlagFile(FileSystem& fs, const std::string& directory) {
  constexpr std::uint64_t kFileBytesMax = 1u << 20;
  const std::string path = JoinPath(directory, kFlagFileName);
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(path));
  if (!exists) return std::optional<RememberedFlags>();
  ASSIGN_OR_RETURN(const std::string contents, fs.ReadFile(path, kFileBytesMax));
  ASSIGN_OR_RETURN(RememberedFlags remembered, DecodeFlagFile(contents).WithContext(path + ": "));
  return std::optional(std::move(remembered));
}

Status WriteFlagFile(FileSystem& fs, const std::string& directory,
                     const RememberedFlags& remembered) {
  constexpr std::uint64_t kReservedBytes = 8u << 10;  // job-queues has at most half of this
  RETURN_IF_ERROR(ReplaceFileDurably(fs, directory, kFlagFileName, EncodeFlagFile(remembered)));
  // The file is written, so a lack of space only puts the next change at risk of a retry.
  Status reserved = ReserveReplacement(fs, directory, kFlagFileName, kReservedBytes);
  return reserved.ok() || reserved.error().code() == Code::kNoSpace ? OkStatus() : reserved;
}

}  // namespace beachdb::server
