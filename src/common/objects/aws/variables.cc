#include "objects/aws/variables.h"

#include <unistd.h>

#include <cstddef>
#include <string_view>

namespace beachdb::objects {

AwsVariables ProcessVariables() {
  AwsVariables variables;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    const std::size_t equals = text.find('=');
    if (equals == std::string_view::npos) continue;
    if (text.starts_with("AWS_") || text.starts_with("BEACHDB_S3_") || text.starts_with("HOME=")) {
      variables.emplace(text.substr(0, equals), text.substr(equals + 1));
    }
  }
  return variables;
}

std::string FirstOf(const std::map<std::string, std::string>& values,
                    std::initializer_list<const char*> names) {
  for (const char* name : names) {
    const auto found = values.find(name);
    if (found != values.end() && !found->second.empty()) return found->second;
  }
  return {};
}

}  // namespace beachdb::objects
