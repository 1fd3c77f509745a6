// Fuzzes the reader of redis.conf, the command line, and the values of all directives. No file is
// opened.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "daemon/startup/command_line.h"
#include "service/directives/directive_values.h"
#include "service/eviction/eviction_options.h"

namespace beachdb {
namespace {

// A directive must accept the value that CONFIG GET shows for it.
void ApplyAndReadBack(const std::vector<server::Directive>& directives) {
  service::Settings settings;
  for (const server::Directive& given : directives) {
    const service::DirectiveSpec* const spec = service::FindDirective(given.name);
    if (spec == nullptr || spec->name == "include") continue;
    if (!ApplyDirective(settings, *spec, given.values).ok()) continue;
    const std::optional<std::string> shown = DirectiveValue(settings, *spec);
    if (!shown) continue;
    CHECK((spec->flags & service::DirectiveSpec::kSecret) == 0);
    CHECK(ApplyDirective(settings, *spec, std::vector{*shown}).ok());
    CHECK(DirectiveValue(settings, *spec) == shown);
  }
}

}  // namespace
}  // namespace beachdb

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace beachdb;
  std::string_view text(reinterpret_cast<const char*>(data), size);
  if (const auto lines = server::ParseRedisConf(text, "redis.conf"); lines.ok())
    ApplyAndReadBack(*lines);
  if (const auto databases = service::ParseEvictedDatabases(text); databases.ok())
    CHECK(*databases != 0);
  std::vector<std::string_view> words;
  while (!text.empty()) {
    words.push_back(text.substr(0, text.find('\n')));
    text.remove_prefix(std::min(words.back().size() + 1, text.size()));
  }
  if (const auto invocation = server::ParseInvocation(words); invocation.ok())
    ApplyAndReadBack(invocation->flags);
  return 0;
}
