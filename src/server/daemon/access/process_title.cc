#include "daemon/access/process_title.h"

#include <algorithm>
#include <string_view>

#include "service/auth/credentials.h"

namespace beachdb::server {

std::vector<std::string> TakeArguments(std::span<char*> arguments) {
  std::vector<std::string> copy(arguments.begin(), arguments.end());
  bool is_secret = false;
  bool awaits_secret = false;  // A password may itself start with two dashes.
  for (char* const argument : arguments) {
    const std::string_view word = argument;
    std::size_t shown = 0;
    if (word.starts_with("--") && !awaits_secret) {
      const std::string_view flag = word.substr(0, word.find_first_of("= \t"));
      is_secret = service::IsSecretOption(flag.substr(2));
      shown = std::min(flag.size() + 1, word.size());
      awaits_secret = is_secret && flag == word;
    } else {
      awaits_secret = false;
    }
    if (is_secret) std::fill(argument + shown, argument + word.size(), '*');
  }
  return copy;
}

}  // namespace beachdb::server
