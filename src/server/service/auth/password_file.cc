#include "service/auth/password_file.h"

#include <cstdint>
#include <string_view>

#include "service/auth/users.h"
#include "service/errors.h"

namespace beachdb::service {

Result<std::string> ReadPasswordFile(FileSystem& fs, const std::string& path) {
  constexpr std::uint64_t kFileBytesMax = 4096;
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  const Result<std::string> contents = fs.ReadFile(path, kFileBytesMax);
  if (!contents.ok()) return InvalidArgument(contents.error().message());
  std::string_view password = *contents;
  if (password.starts_with(kByteOrderMark)) password.remove_prefix(kByteOrderMark.size());
  while (password.ends_with('\n') || password.ends_with('\r')) password.remove_suffix(1);
  if (password.empty()) return InvalidArgument(path + " is empty: write the password into it");
  if (password.find('\0') != std::string_view::npos)
    return InvalidArgument(path + " is UTF-16 or is not a text file: save it as UTF-8");
  if (password.find_first_of("\r\n") != std::string_view::npos)
    return InvalidArgument(path + " has several lines: it must hold only the password");
  if (CheckPasswordHash(password).ok())
    return InvalidArgument(path + " holds a hash: it must hold the password itself");
  return std::string(password);
}

}  // namespace beachdb::service
