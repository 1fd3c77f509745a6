#include "daemon/archive_config.h"

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <string_view>
#include <system_error>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "io/environment.h"
#include "objects/open_store.h"
#include "service/errors.h"

namespace beachdb::server {
namespace {

// Returns the absolute path without symbolic links, with a final slash. It need not exist. A broken
// mount must not keep the server from starting, so links that cannot be read stay in the path.
Result<std::string> ResolvedFolder(const std::string& path) {
  std::error_code failure;
  const std::filesystem::path absolute = std::filesystem::absolute(path, failure);
  if (failure) return service::InvalidArgument("cannot resolve " + path + ": " + failure.message());
  const std::filesystem::path resolved = std::filesystem::weakly_canonical(absolute, failure);
  return ((failure ? absolute.lexically_normal() : resolved) / "").string();
}

Status CheckArchiveAddress(const service::Settings& settings) {
  if (!objects::IsUrl(settings.archive)) {
    ASSIGN_OR_RETURN(const std::string folder, ResolvedFolder(settings.archive));
    ASSIGN_OR_RETURN(const std::string data, ResolvedFolder(settings.dir));
    if (folder.starts_with(data)) {
      return service::InvalidArgument(
          fmt::format("{} is inside the data directory {}, so both would be lost together: name a "
                      "directory on another disk, or a bucket",
                      settings.archive, settings.dir));
    }
  }
  const auto store = objects::OpenStore(settings.archive, SystemEnvironment());
  return store.ok() ? OkStatus() : service::InvalidArgument(store.error().message());
}

}  // namespace

Status CheckArchiveSettings(const service::Settings& settings) {
  if (settings.archive.empty()) return OkStatus();
  return CheckArchiveAddress(settings).WithContext("archive: ");
}

std::vector<std::string> ArchiveWarnings(const service::Settings& settings) {
  std::vector<std::string> warnings;
  if (settings.archive.empty()) {
    for (const service::Setting& setting : service::AllSettings()) {
      if (std::string_view(setting.name).starts_with("archive-") &&
          setting.Get(settings) != setting.Get({}))
        warnings.push_back(fmt::format("{} is ignored, because archive is not set", setting.name));
    }
    return warnings;
  }
  // The engine gives up whole WAL files, and each holds up to half of the write buffer.
  const std::uint64_t needed =
      2 * std::min<std::uint64_t>(settings.write_buffer, settings.memory / 4);
  if (settings.cluster == service::kClusterOff && settings.archive_buffer < needed) {
    warnings.push_back(fmt::format(
        "archive-buffer is {}, so the archive may get gaps although the store works: raise it to "
        "at least {}, which is twice the write buffer",
        FormatBytes(settings.archive_buffer), FormatBytes(needed)));
  }
  return warnings;
}

}  // namespace beachdb::server
