#include "objects/aws/credentials.h"

#include <cstddef>

#include <fmt/format.h>

#include "base/strings.h"
#include "objects/ascii.h"
#include "objects/aws/variables.h"

namespace beachdb::objects {
namespace {

constexpr std::size_t kCredentialBytesMax = 16u << 10;

}  // namespace

Result<AwsCredentials> CredentialsIn(const std::map<std::string, std::string>& values,
                                     const char* const (&names)[3]) {
  for (const char* name : names) {
    const std::string value = FirstOf(values, {name});
    if (value.size() > kCredentialBytesMax) {
      return Error(Code::kInvalidArgument, fmt::format("{} is too long: the limit is {}", name,
                                                       FormatBytes(kCredentialBytesMax)));
    }
    if (!IsVisibleAscii(value)) {
      return Error(
          Code::kInvalidArgument,
          fmt::format("{} has a space, a line end or a character outside ASCII: remove it", name));
    }
  }
  AwsCredentials found{.access_key_id = FirstOf(values, {names[0]}),
                       .secret_access_key = FirstOf(values, {names[1]}),
                       .session_token = FirstOf(values, {names[2]})};
  if (found.access_key_id.empty() == found.secret_access_key.empty()) return found;
  return Error(Code::kInvalidArgument,
               fmt::format("only one of {} and {} is set: set both", names[0], names[1]));
}

Result<std::string> ReadSecretFile(FileSystem& fs, const std::string& path) {
  const Result<std::string> text = fs.ReadFile(path, kCredentialBytesMax);
  if (!text.ok()) return Error(Code::kInvalidArgument, text.error().message());
  return std::string(TrimBlanks(*text));
}

std::string WithoutSecrets(std::string text, std::initializer_list<std::string_view> secrets) {
  constexpr std::string_view kHidden = "[hidden]";
  constexpr std::size_t kQuotedBytesMax = 400;
  for (const std::string_view secret : secrets) {
    if (secret.empty()) continue;
    for (std::size_t at = text.find(secret); at != std::string::npos;
         at = text.find(secret, at + kHidden.size())) {
      text.replace(at, secret.size(), kHidden);
    }
  }
  if (text.ends_with('.')) text.pop_back();
  return EscapeBytes(text, kQuotedBytesMax);
}

}  // namespace beachdb::objects
