#include "daemon/flag_file.h"

#include <utility>
#include <vector>

#include "base/try.h"
#include "daemon/checked_file.h"
#include "format/file_names.h"

namespace beachdb::server {
namespace {

constexpr CheckedFile kFlagFile{"BEACHD-FLAGS", "beachdb-flags 1\n"};

struct FlagFileBody {
  std::string database;
  std::vector<service::OptionValue> flags;

  static void Fields(auto& self, auto& visit) { visit(self.database, self.flags); }
};

}  // namespace

std::string EncodeFlagFile(const RememberedFlags& remembered) {
  FlagFileBody body{remembered.database, {}};
  for (const auto& [name, value] : remembered.flags) body.flags.push_back({name, value});
  return kFlagFile.Encode(body);
}

Result<RememberedFlags> DecodeFlagFile(std::string_view contents) {
  ASSIGN_OR_RETURN(FlagFileBody body, kFlagFile.Decode<FlagFileBody>(contents));
  return RememberedFlags{std::move(body.database), service::OptionMapOf(body.flags)};
}

Result<std::optional<RememberedFlags>> ReadFlagFile(FileSystem& fs, const std::string& directory) {
  ASSIGN_OR_RETURN(const std::optional<std::string> contents, kFlagFile.Read(fs, directory));
  if (!contents) return std::optional<RememberedFlags>();
  const std::string path = JoinPath(directory, kFlagFile.name);
  ASSIGN_OR_RETURN(RememberedFlags remembered, DecodeFlagFile(*contents).WithContext(path + ": "));
  return std::optional(std::move(remembered));
}

Status WriteFlagFile(FileSystem& fs, const std::string& directory,
                     const RememberedFlags& remembered) {
  return kFlagFile.Write(fs, directory, EncodeFlagFile(remembered));
}

}  // namespace beachdb::server
