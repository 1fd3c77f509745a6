#include "daemon/startup/sources.h"

#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <filesystem>
#include <system_error>

#include <fmt/format.h>

#include "base/try.h"
#include "commands/clients/acl_parser.h"
#include "daemon/startup/data_directory.h"
#include "daemon/toml_file.h"
#include "service/directives/directive_values.h"
#include "service/errors.h"

namespace beachdb::server {
namespace {

using service::DirectiveSpec;
using service::InvalidArgument;
using service::Setting;
using service::Settings;

constexpr std::string_view kVariablePrefix = "BEACHD_", kImagePrefix = "BEACHD_DEFAULT_";

Result<std::string> TextOfTomlValue(const toml::node& node) {
  if (node.is_integer()) return std::to_string(node.as_integer()->get());
  if (node.is_boolean()) return std::string(node.as_boolean()->get() ? "true" : "false");
  ASSIGN_OR_RETURN(const std::vector<std::string> strings, StringsOf(node));
  return fmt::format("{}", fmt::join(strings, ","));
}

std::string VariableOf(std::string_view prefix, std::string_view option) {
  std::string name = fmt::format("{}{}", prefix, option);
  for (char& c : name) c = c == '-' ? '_' : static_cast<char>(std::toupper(c));
  return name;
}

// Returns an empty string for a variable that is not set. It does so too for values such as
// BEACHD_PORT=tcp://..., which Kubernetes sets if a service is named beachd.
std::string ValueOfVariable(const std::string& name) {
  const char* const value = std::getenv(name.c_str());
  return value == nullptr || std::string_view(value).starts_with("tcp://") ? "" : value;
}

std::vector<std::string_view> NamesWithImageDefault() {
  std::vector<std::string_view> names = {"protected-mode"};
  for (const Setting& setting : service::AllSettings()) names.emplace_back(setting.name);
  return names;
}

class SourceReader {
 public:
  SourceReader(const Invocation& invocation, Settings& settings)
      : invocation_(invocation), settings_(settings), conf_(invocation.pipes) {}

  Status ApplyAll() {
    // Read all directives first, because the last `dir` decides what a relative path means.
    std::vector<Directive> lines, flags;
    for (const std::string& path : invocation_.redis_files)
      RETURN_IF_ERROR(conf_.ReadFile(path, lines));
    for (const Directive& flag : invocation_.flags) RETURN_IF_ERROR(conf_.Expand(flag, flags));

    RETURN_IF_ERROR(ApplyDefaults());
    RETURN_IF_ERROR(ApplyTomlFile());
    RETURN_IF_ERROR(ApplyEach(lines));
    RETURN_IF_ERROR(ApplyVariables());
    RETURN_IF_ERROR(ApplyEach(flags));
    if (invocation_.starts_like_redis() && !settings_.save_points.is_given())
      RETURN_IF_ERROR(settings_.save_points.Append(service::SavePoints::kDefaultOfRedis));
    RETURN_IF_ERROR(CheckUnitOfMaxmemory());
    if (settings_.dir.empty()) return InvalidArgument("the option dir must not be empty");
    RETURN_IF_ERROR(PlaceDatabase(settings_, dir_source_, image_dir_));
    return CheckForUnusedData(settings_, dir_source_, directive_dir_, image_dir_);
  }

 private:
  Status ApplyDefaults() {
    settings_.starts_like_redis = invocation_.starts_like_redis();
    settings_.has_valkey_name = invocation_.has_valkey_name;
    if (invocation_.starts_like_redis()) {
      settings_.bind = "* -::*";
      // The default image demands a password with every command. The other one names its mode.
      if (image_dir_.empty()) settings_.access.protected_mode = true;
      // Redis opens no second port, so several servers on one host would collide on it.
      settings_.http_port = service::kPortOff;
    }
    for (const std::string_view name : NamesWithImageDefault()) {
      const std::string variable = VariableOf(kImagePrefix, name);
      const std::string value = ValueOfVariable(variable);
      if (value.empty()) continue;
      RETURN_IF_ERROR(Apply({.name = std::string(name), .values = {value}, .has_own_meaning = true})
                          .WithContext(variable + ": "));
    }
    settings_.access.is_http_port_given = false;
    dir_source_ = DirSource::kDefault;
    if (invocation_.has_redis_name || (invocation_.starts_like_redis() && image_dir_.empty())) {
      settings_.dir = directive_dir_ = ".";
      dir_source_ = DirSource::kDirective;
    }
    return OkStatus();
  }

  Status Set(const Setting& setting, const std::string& value) {
    if (setting.number == &Settings::maxmemory) maxmemory_text_ = value;
    return setting.Set(settings_, value);
  }

  // Such a small number is more likely one of megabytes, and would empty the cache at once.
  Status CheckUnitOfMaxmemory() const {
    constexpr std::uint64_t kSuspiciousBytesMax = 32768;
    const std::uint64_t bytes = settings_.maxmemory;
    if (settings_.maxmemory_policy == 0 || bytes == 0 || bytes > kSuspiciousBytesMax ||
        maxmemory_text_.find_first_not_of("0123456789") != std::string::npos)
      return OkStatus();
    return InvalidArgument(fmt::format(
        "maxmemory is only {0} bytes, so nearly all cached keys would be evicted: add a "
        "unit, as in {0}mb, or confirm the bytes as {0}b",
        bytes));
  }

  Status SetFromToml(std::string_view name, const toml::node& node) {
    if (node.is_table())
      return InvalidArgument("options must be at the top level of the file, not in a section");
    ASSIGN_OR_RETURN(const Setting* setting, service::FindSetting(name));
    ASSIGN_OR_RETURN(const std::string value, TextOfTomlValue(node));
    return Set(*setting, value);
  }

  Status ApplyTomlFile() {
    const std::string& path = invocation_.toml_file;
    if (path.empty()) return OkStatus();
    ASSIGN_OR_RETURN(const toml::table table, ReadToml(path));
    for (const auto& [name, node] : table) {
      RETURN_IF_ERROR(SetFromToml(name.str(), node).WithContext(LocationOf(path, node)));
      if (service::FindSetting(name.str()).value()->text == &Settings::dir)
        dir_source_ = DirSource::kTomlFile;
    }
    return OkStatus();
  }

  Status ApplyVariables() {
    for (const Setting& setting : service::AllSettings()) {
      const std::string variable = VariableOf(kVariablePrefix, setting.name);
      const std::string value = ValueOfVariable(variable);
      if (value.empty()) continue;
      RETURN_IF_ERROR(Set(setting, value).WithContext(variable + ": "));
      if (setting.text == &Settings::dir) dir_source_ = DirSource::kOption;
    }
    return OkStatus();
  }

  // The lists of job-queues add up within one source, and replace those of an earlier source.
  Status ApplyEach(std::vector<Directive> directives) {
    bool has_queues = false;
    for (Directive& given : directives) {
      const Result<const Setting*> option = service::FindSetting(given.name);
      if (option.ok() && (*option)->text == &Settings::job_queues && given.values.size() == 1) {
        std::string& list = given.values.front();
        const std::string& earlier = settings_.job_queues;
        if (std::exchange(has_queues, true) && !list.empty() && !earlier.empty() && list != earlier)
          list.insert(0, earlier + ",");
      }
      RETURN_IF_ERROR(Apply(given).WithContext(given.origin));
    }
    return OkStatus();
  }

  Status Apply(Directive given) {
    if (given.name == "dir") {
      dir_source_ = given.has_own_meaning ? DirSource::kOption : DirSource::kDirective;
      if (!given.has_own_meaning) directive_dir_ = given.values.front();
    }
    const DirectiveSpec* const spec = service::FindDirective(given.name);
    if (spec != nullptr &&
        !(given.has_own_meaning && (given.name == "dir" || given.name == "port"))) {
      if (spec->form == DirectiveSpec::Form::kPath) {
        RETURN_IF_ERROR(service::CheckForHiddenFlags(given.values).WithContext(given.name + ": "));
        for (std::string& path : given.values) path = conf_.Resolve(path);
      }
      RETURN_IF_ERROR(service::ApplyDirective(settings_, *spec, given.values));
      if (spec->name == "maxmemory") maxmemory_text_ = given.values.front();
      if (given.name != "user") return OkStatus();
      // The users are built later, when the line is no longer known.
      const auto user = service::ParseAclUser(given.values, service::FirstChannels::kNone);
      return user.ok() ? OkStatus() : InvalidArgument("user: " + user.error().message());
    }
    ASSIGN_OR_RETURN(const Setting* option, service::FindSetting(given.name));
    const std::string_view form = option->form;
    if (given.values.size() > 1 && (form == "LIST" || form == "ADDRESSES"))
      return InvalidArgument(given.name +
                             ": expected one list: separate its items with commas and no spaces");
    if (given.values.size() != 1)
      return InvalidArgument(given.name +
                             ": expected one value: put a value with spaces in quotes");
    if (option->text == nullptr)
      RETURN_IF_ERROR(service::CheckForHiddenFlags(given.values).WithContext(given.name + ": "));
    return Set(*option, given.values.front());
  }

  const Invocation& invocation_;
  Settings& settings_;
  ConfReader conf_;
  const std::string image_dir_ = ValueOfVariable(VariableOf(kImagePrefix, "dir"));
  std::string directive_dir_;
  std::string maxmemory_text_;  // as its last source has spelled it
  DirSource dir_source_ = DirSource::kDefault;
};

}  // namespace

Status ApplySources(const Invocation& invocation, Settings& settings) {
  RETURN_IF_ERROR(SourceReader(invocation, settings).ApplyAll());
  const std::vector<std::string>& files = invocation.redis_files;
  const std::string& file =
      files.empty() || files.front() == "-" ? invocation.toml_file : files.front();
  if (file.empty()) return OkStatus();
  // Links stay in the path, because Kubernetes changes their targets when it updates a file.
  std::error_code failure;
  settings.config_file = std::filesystem::absolute(file, failure).lexically_normal();
  return failure ? InvalidArgument("cannot resolve " + file + ": " + failure.message())
                 : OkStatus();
}

void WarnOfUnknownVariables(std::vector<std::string>& warnings) {
  const std::vector<std::string_view> with_default = NamesWithImageDefault();
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view name =
        std::string_view(*entry).substr(0, std::string_view(*entry).find('='));
    if (!name.starts_with(kVariablePrefix) || name == "BEACHD_CONFIG") continue;
    if (std::ranges::any_of(with_default, [&](std::string_view known) {
          return VariableOf(kImagePrefix, known) == name;
        }))
      continue;
    // Do not warn about variables such as BEACHD_SERVICE_HOST or BEACHD_PORT_6379_TCP. Kubernetes
    // sets them automatically for any service whose name begins with "beachd".
    if (name.find("_SERVICE_") != std::string_view::npos ||
        name.find("_PORT_") != std::string_view::npos ||
        std::string_view(*entry).find("=tcp://") != std::string_view::npos)
      continue;
    const Result<const Setting*> setting =
        service::FindSetting(name.substr(kVariablePrefix.size()));
    if (setting.ok() && VariableOf(kVariablePrefix, (*setting)->name) == name) continue;
    warnings.push_back(
        fmt::format("the variable {} is ignored: {}", name,
                    setting.ok() ? "write it as " + VariableOf(kVariablePrefix, (*setting)->name)
                                 : setting.error().message()));
  }
}

}  // namespace beachdb::server
