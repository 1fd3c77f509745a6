#include "archive/encryption/key_file.h"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "objects/ascii.h"
#include "text/encodings.h"

namespace beachdb::archive {

Result<KeyFile> ParseKeyFile(std::string_view text, const std::string& path) {
  const auto refuse = [&path](std::string_view cause) {
    return Error(Code::kInvalidArgument,
                 fmt::format("the key file {} {}: each line needs 64 hex digits in ASCII, as "
                             "`openssl rand -hex 32` prints them",
                             path, cause));
  };
  if (text.size() > kKeyFileBytesMax)
    return refuse("is larger than " + FormatBytes(kKeyFileBytesMax));
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  KeyFile file{path, {}};
  for (int number = 1; !text.empty(); ++number) {
    const std::size_t end = std::min(text.find_first_of("\r\n"), text.size());
    const std::string_view line = objects::TrimBlanks(text.substr(0, end));
    text.remove_prefix(std::min(text.size(), end + (text.substr(end, 2) == "\r\n" ? 2 : 1)));
    if (line.empty() || line.starts_with('#')) continue;
    const std::optional<std::string> bytes = HexDecode(line);
    SecretKey key;
    if (!bytes || bytes->size() != key.size())
      return refuse(fmt::format("has something other than a key in line {}", number));
    std::ranges::copy(*bytes, key.begin());
    ASSIGN_OR_RETURN(const SecretKey id, DeriveKey(key, "", "beachdb key id"));
    file.keys.emplace(HexEncode({id.data(), 8}), key);
  }
  if (file.keys.empty()) return refuse("holds no key");
  return file;
}

KeySource KeysFromFile(FileSystem& fs, const std::string& path) {
  if (path.empty()) return nullptr;
  return [&fs, path]() -> Result<KeyFile> {
    const Result<std::string> text = fs.ReadFile(path, kKeyFileBytesMax);
    if (text.ok()) return ParseKeyFile(*text, path);
    return Error(Code::kInvalidArgument, "cannot read the key file: " + text.error().message());
  };
}

}  // namespace beachdb::archive
