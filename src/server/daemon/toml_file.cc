#include "daemon/toml_file.h"

#include <algorithm>

#include <fmt/format.h>

#include "io/environment.h"
#include "service/directives/directive_table.h"
#include "service/errors.h"

namespace beachdb::server {
namespace {

using service::InvalidArgument;

constexpr std::uint64_t kTomlBytesMax = 16u << 20;

// Returns whether a line of the text has the form of redis.conf, such as "port 6379".
bool HasRedisDirective(std::string_view text) {
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    const std::size_t space = line.find_first_of(" \t");
    const std::size_t value = line.find_first_not_of(" \t\r", space);
    if (value != std::string_view::npos && line[value] != '=' &&
        service::FindDirective(line.substr(0, space)) != nullptr)
      return true;
  }
  return false;
}

}  // namespace

Result<toml::table> ReadToml(const std::string& path) {
  const Result<std::string> text = SystemEnvironment().file_system().ReadFile(path, kTomlBytesMax);
  if (!text.ok()) return InvalidArgument(text.error().message());
  if (text->find('\0') != std::string::npos)
    return InvalidArgument(path + " is UTF-16 or is not a text file: save it as UTF-8");
  try {
    return toml::parse(*text);
  } catch (const toml::parse_error& error) {
    const char* const hint = HasRedisDirective(*text)
                                 ? "; this is a file of Redis: pass a redis.conf as the first "
                                   "argument, and an ACL file with --aclfile"
                                 : "";
    return InvalidArgument(fmt::format("{}:{}: {} (TOML has lines like memory = \"1gb\"){}", path,
                                       error.source().begin.line, error.description(), hint));
  }
}

std::string LocationOf(const std::string& path, const toml::node& node) {
  return fmt::format("{}:{}: ", path, node.source().begin.line);
}

Result<std::vector<std::string>> StringsOf(const toml::node& node) {
  if (node.is_string()) return std::vector{node.as_string()->get()};
  const toml::array* const list = node.as_array();
  if (list == nullptr || (!list->empty() && !list->is_homogeneous(toml::node_type::string))) {
    return InvalidArgument("expected a value in quotes, or a list of them");
  }
  std::vector<std::string> strings;
  for (const toml::node& item : *list) strings.push_back(item.as_string()->get());
  return strings;
}

}  // namespace beachdb::server
