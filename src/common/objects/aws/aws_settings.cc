#include "objects/aws/aws_settings.h"

#include <cstddef>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "objects/ascii.h"
#include "objects/aws/profile_file.h"

namespace beachdb::objects {
namespace {

constexpr std::uint64_t kProfileFileBytesMax = 4u << 20;
constexpr std::size_t kRegionBytesMax = 64;

Error BadSetting(std::string message) { return {Code::kInvalidArgument, std::move(message)}; }

Error UnsupportedSource(std::string_view source) {
  return BadSetting(
      fmt::format("{} is not supported as a source of credentials: set AWS_ACCESS_KEY_ID and "
                  "AWS_SECRET_ACCESS_KEY, or let another program keep keys in the file "
                  "AWS_SHARED_CREDENTIALS_FILE",
                  source));
}

class SettingsLoader {
 public:
  SettingsLoader(const AwsVariables& variables, FileSystem& fs) : variables_(variables), fs_(fs) {}

  Result<AwsSettings> Load() {
    RETURN_IF_ERROR(ReadProfile());
    AwsSettings settings;
    ASSIGN_OR_RETURN(settings.credentials, FindCredentials());
    ASSIGN_OR_RETURN(settings.region, FindRegion());
    if (settings.credentials.access_key_id.empty()) {
      ASSIGN_OR_RETURN(settings.role, FindRole(settings.region));
    }
    ASSIGN_OR_RETURN(settings.endpoint, FindEndpoint());
    ASSIGN_OR_RETURN(settings.ca_bundle, FindCaBundle());
    ASSIGN_OR_RETURN(settings.addressing, FindAddressing());
    return settings;
  }

 private:
  struct SharedFile {
    std::string path;
    ProfileFile sections;
    ProfileSection profile;  // the settings of the chosen profile
  };

  // Replaces a leading "~" with the home directory, if that is known.
  std::string ExpandHome(const std::string& path) const {
    const std::string home = FirstOf(variables_, {"HOME"});
    return path.starts_with("~/") && !home.empty() ? home + path.substr(1) : path;
  }

  // Reads the file that `variable` names, or else `usual_path`. A missing file counts as empty.
  Result<SharedFile> ReadShared(const char* variable, const std::string& usual_path) {
    const std::string named = FirstOf(variables_, {variable});
    SharedFile file{.path = ExpandHome(named.empty() ? usual_path : named)};
    const Result<bool> exists = fs_.Exists(file.path);
    // A service or a container often may not enter the home directory that it has inherited.
    if (exists.ok() ? !*exists : named.empty()) return file;
    const Result<std::string> text = fs_.ReadFile(file.path, kProfileFileBytesMax);
    if (!text.ok()) {
      return BadSetting(fmt::format("{}: make the file readable, or set {} to another one",
                                    text.error().message(), variable));
    }
    ASSIGN_OR_RETURN(file.sections, ParseProfileFile(*text).WithContext(file.path + ": "));
    return file;
  }

  Status ReadProfile() {
    ASSIGN_OR_RETURN(keys_, ReadShared("AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials"));
    ASSIGN_OR_RETURN(config_, ReadShared("AWS_CONFIG_FILE", "~/.aws/config"));
    name_ = FirstOf(variables_, {"AWS_PROFILE"});
    if (name_.empty()) name_ = "default";
    const std::string section = "profile " + name_;
    if (name_ != "default" && !keys_.sections.contains(name_) &&
        !config_.sections.contains(section)) {
      return BadSetting(fmt::format("AWS_PROFILE is '{}', but {} has no [{}] and {} has no [{}]",
                                    name_, keys_.path, name_, config_.path, section));
    }
    keys_.profile = keys_.sections[name_];
    const bool plain = name_ == "default" && !config_.sections.contains(section);
    config_.profile = config_.sections[plain ? name_ : section];
    // The credentials file may hold any setting, and takes precedence.
    profile_ = keys_.profile;
    profile_.insert(config_.profile.begin(), config_.profile.end());
    return OkStatus();
  }

  // Reads keys that have a file each, as in a mounted Secret. A missing file counts as empty.
  Result<AwsCredentials> ReadKeyFiles() const {
    constexpr const char* kNames[] = {"AWS_ACCESS_KEY_ID_FILE", "AWS_SECRET_ACCESS_KEY_FILE",
                                      "AWS_SESSION_TOKEN_FILE"};
    AwsVariables contents;
    for (const char* name : kNames) {
      const std::string path = FirstOf(variables_, {name});
      if (path.empty()) continue;
      if (const Result<bool> exists = fs_.Exists(path); exists.ok() && !*exists) continue;
      ASSIGN_OR_RETURN(contents[name], ReadSecretFile(fs_, path).WithContext(
                                           fmt::format("{} must be readable: ", name)));
    }
    return CredentialsIn(contents, kNames).WithContext("the contents of the key files: ");
  }

  // Returns empty credentials if no variable and no file has a key.
  Result<AwsCredentials> FindCredentials() const {
    ASSIGN_OR_RETURN(AwsCredentials found, ReadKeyFiles());
    if (!found.access_key_id.empty()) return found;
    ASSIGN_OR_RETURN(found, CredentialsIn(variables_, {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY",
                                                       "AWS_SESSION_TOKEN"}));
    if (!found.access_key_id.empty()) return found;
    // The keys of a profile with a role are meant to assume that role, not to be used directly.
    if (profile_.contains("role_arn")) return UnsupportedSource(InProfile("role_arn"));
    for (const SharedFile* file : {&keys_, &config_}) {
      const std::string context = fmt::format("{}: the profile '{}': ", file->path, name_);
      ASSIGN_OR_RETURN(
          found, CredentialsIn(file->profile,
                               {"aws_access_key_id", "aws_secret_access_key", "aws_session_token"})
                     .WithContext(context));
      if (!found.access_key_id.empty()) return found;
    }
    return found;
  }

  std::string InProfile(const char* setting) const {
    return fmt::format("{} in the profile '{}'", setting, name_);
  }

  Result<RoleSource> FindRole(const std::string& region) const {
    for (const char* setting :
         {"credential_process", "sso_session", "sso_start_url", "login_session"}) {
      if (profile_.contains(setting)) return UnsupportedSource(InProfile(setting));
    }
    ASSIGN_OR_RETURN(std::optional<RoleSource> role, FindRoleSource(variables_, region));
    if (role) return *std::move(role);
    if (const std::string path = FirstOf(variables_, {"AWS_ACCESS_KEY_ID_FILE"}); !path.empty()) {
      return BadSetting(fmt::format(
          "no credentials were found: put a key into {}, or correct AWS_ACCESS_KEY_ID_FILE", path));
    }
    return BadSetting(fmt::format(
        "no credentials were found: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, add keys "
        "to the profile '{}' in {}, or give the pod or task a role (the instance metadata service "
        "is never asked)",
        name_, keys_.path));
  }

  Result<std::string> FindRegion() const {
    std::string region = FirstOf(variables_, {"AWS_REGION", "AWS_DEFAULT_REGION"});
    if (region.empty()) region = FirstOf(profile_, {"region"});
    if (region.empty()) region = "us-east-1";
    if (IsWordOf(region, "-_") && region.size() <= kRegionBytesMax) return region;
    return BadSetting(fmt::format("'{}' is not a region: set AWS_REGION to a name like eu-west-1",
                                  EscapeBytes(region)));
  }

  Result<std::string> FindEndpoint() const {
    std::string endpoint = FirstOf(variables_, {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"});
    const std::string services = FirstOf(profile_, {"services"});
    if (endpoint.empty() && !services.empty()) {
      const auto section = config_.sections.find("services " + services);
      if (section == config_.sections.end()) {
        return BadSetting(fmt::format("the profile '{}' needs the section [services {}] in {}",
                                      name_, EscapeBytes(services), config_.path));
      }
      endpoint = FirstOf(section->second, {"s3.endpoint_url"});
    }
    if (endpoint.empty()) endpoint = FirstOf(profile_, {"s3.endpoint_url", "endpoint_url"});
    return endpoint;
  }

  Result<std::string> FindCaBundle() const {
    std::string path = FirstOf(variables_, {"AWS_CA_BUNDLE"});
    if (path.empty()) path = FirstOf(profile_, {"ca_bundle"});
    if (path.empty()) return path;
    path = ExpandHome(path);
    const auto file = fs_.Open(path, OpenMode::kRead);
    if (file.ok()) return path;
    return BadSetting(file.error().message() + ": correct AWS_CA_BUNDLE or the setting ca_bundle");
  }

  Result<Addressing> FindAddressing() const {
    const std::string style = FirstOf(profile_, {"s3.addressing_style", "addressing_style"});
    if (style.empty() || style == "auto") return Addressing::kAuto;
    if (style == "path") return Addressing::kPath;
    if (style == "virtual") return Addressing::kVirtual;
    return BadSetting(fmt::format("{} is '{}': use auto, path or virtual",
                                  InProfile("addressing_style"), EscapeBytes(style)));
  }

  const AwsVariables& variables_;
  FileSystem& fs_;
  std::string name_;  // of the profile
  SharedFile keys_;
  SharedFile config_;
  ProfileSection profile_;  // the settings of both files
};

}  // namespace

Result<AwsSettings> LoadAwsSettings(const AwsVariables& variables, FileSystem& fs) {
  return SettingsLoader(variables, fs).Load();
}

}  // namespace beachdb::objects
