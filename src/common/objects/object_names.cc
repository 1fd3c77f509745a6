#include "objects/object_names.h"

#include <algorithm>
#include <string>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/utf8.h"

namespace beachdb::objects {
namespace {

Error BadName(std::string_view name, std::string_view why) {
  return {Code::kInvalidArgument,
          fmt::format("'{}' cannot name an object: {}", EscapeBytes(name), why)};
}

}  // namespace

Status CheckObjectName(std::string_view name) {
  if (name.size() > kNameBytesMax) {
    return BadName(name, fmt::format("the limit is {} bytes", kNameBytesMax));
  }
  if (name.find('+') != std::string_view::npos) return BadName(name, "'+' is not allowed");
  for (std::size_t at = 0; at < name.size();) {
    const std::size_t length = ShownUtf8Length(name.substr(at));
    if (length == 0) return BadName(name, "only printable UTF-8 is allowed");
    at += length;
  }
  for (std::size_t at = 0; at <= name.size();) {
    const std::size_t end = std::min(name.find('/', at), name.size());
    const std::string_view part = name.substr(at, end - at);
    if (part.empty() || part == "." || part == "..") {
      return BadName(name, "no part between slashes may be empty, '.' or '..'");
    }
    if (part.size() > kNamePartBytesMax) {
      return BadName(name, fmt::format("the limit is {} bytes between slashes", kNamePartBytesMax));
    }
    if (at == 0 && part == kTemporaryFolder) return BadName(name, "that folder is reserved");
    at = end + 1;
  }
  return OkStatus();
}

Status CheckFolderName(std::string_view folder) {
  if (folder.empty()) return OkStatus();
  if (!folder.ends_with('/')) return BadName(folder, "the name of a folder must end in '/'");
  return CheckObjectName(folder.substr(0, folder.size() - 1));
}

Status CheckObjectSize(std::string_view name, std::uint64_t size) {
  if (size <= kObjectBytesMax) return OkStatus();
  return Error(Code::kInvalidArgument, fmt::format("the object {} is too large: the limit is {}",
                                                   name, FormatBytes(kObjectBytesMax)));
}

}  // namespace beachdb::objects
