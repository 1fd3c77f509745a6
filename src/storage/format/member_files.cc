#include "format/member_files.h"

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "format/text_line.h"

namespace beachdb {

std::string EngineFolderName(std::uint64_t random) { return fmt::format("engine-{:016x}", random); }

bool IsEngineFolderName(std::string_view name) {
  constexpr std::string_view kStart = "engine-";
  return name.size() == kStart.size() + 16 && name.starts_with(kStart) &&
         name.find_first_not_of("0123456789abcdef", kStart.size()) == std::string_view::npos;
}

std::string EncodeEngineFile(std::string_view folder) {
  return EncodeTextLine(fmt::format("{}1 {}", kEngineLabel, folder));
}

Result<std::string> DecodeEngineFile(std::string_view contents) {
  ASSIGN_OR_RETURN(const std::string line, DecodeTextLine(contents, kEngineName));
  const std::string start = fmt::format("{}1 ", kEngineLabel);
  if (!line.starts_with(start)) {
    return Error(Code::kNotSupported, "ENGINE: this build reads version 1, found \"" +
                                          EscapeBytes(line) + "\": use a newer build");
  }
  std::string folder = line.substr(start.size());
  if (folder.empty() || folder.front() == '.' || folder.find('/') != std::string::npos) {
    return Error(Code::kCorruption,
                 "ENGINE: want the name of a subdirectory, found \"" + EscapeBytes(folder) + "\"");
  }
  return folder;
}

}  // namespace beachdb
