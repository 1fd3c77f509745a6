#include "objects/aws/role_source.h"

#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "objects/ascii.h"
#include "objects/http/url.h"

namespace beachdb::objects {
namespace {

constexpr std::string_view kEcsAgentHost = "169.254.170.2";

bool IsContainerAgent(std::string_view host) {
  return host == kEcsAgentHost || host == "169.254.170.23" || host == "[fd00:ec2::23]";
}

bool IsMetadataHost(std::string_view host) {
  return !IsContainerAgent(host) &&
         (host.starts_with("169.254.") || host.starts_with("[fd00:ec2:") ||
          host == "metadata.google.internal");
}

// Checks the URL that `variable` leads to, and returns its origin.
Result<Endpoint> CheckRoleUrl(std::string_view variable, const std::string& url) {
  std::optional<Endpoint> origin = SplitEndpoint(OriginOf(url));
  if (!origin || !IsVisibleAscii(url)) {
    return Error(
        Code::kInvalidArgument,
        fmt::format("{} must lead to a URL like https://host[:port][/path], without credentials",
                    variable));
  }
  if (!IsMetadataHost(origin->host)) return *std::move(origin);
  return Error(Code::kInvalidArgument,
               fmt::format("{} names {}, but an instance metadata service is never asked: give the "
                           "pod or task a role of its own",
                           variable, origin->host));
}

Result<std::optional<RoleSource>> FindWebIdentity(const AwsVariables& variables,
                                                  const std::string& region) {
  RoleSource source{.kind = RoleSource::Kind::kWebIdentity,
                    .url = FirstOf(variables, {"AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL"}),
                    .token_file = FirstOf(variables, {"AWS_WEB_IDENTITY_TOKEN_FILE"}),
                    .role_arn = FirstOf(variables, {"AWS_ROLE_ARN"}),
                    .session_name = FirstOf(variables, {"AWS_ROLE_SESSION_NAME"})};
  if (source.token_file.empty()) return std::optional<RoleSource>();
  if (source.role_arn.empty()) {
    return Error(Code::kInvalidArgument,
                 "AWS_WEB_IDENTITY_TOKEN_FILE needs a role: set AWS_ROLE_ARN too");
  }
  if (source.session_name.empty()) source.session_name = "beachdb";
  if (source.url.empty()) {
    source.url = fmt::format("https://sts.{}.amazonaws.com{}", region,
                             region.starts_with("cn-") ? ".cn" : "");
  }
  ASSIGN_OR_RETURN(const Endpoint origin,
                   CheckRoleUrl("AWS_ENDPOINT_URL_STS or AWS_ENDPOINT_URL", source.url));
  source.use_proxy = !IsLoopbackHost(origin.host);
  return std::optional(std::move(source));
}

Result<std::optional<RoleSource>> FindContainerEndpoint(const AwsVariables& variables) {
  constexpr const char* kRelative = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI";
  constexpr const char* kFull = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
  const std::string path = FirstOf(variables, {kRelative});
  // Any other start would change the host.
  if (!path.empty() && !path.starts_with('/')) {
    return Error(Code::kInvalidArgument, fmt::format("{} must start with '/'", kRelative));
  }
  RoleSource source{.url = path.empty() ? FirstOf(variables, {kFull})
                                        : fmt::format("http://{}{}", kEcsAgentHost, path),
                    .token_file = FirstOf(variables, {"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"}),
                    .token = FirstOf(variables, {"AWS_CONTAINER_AUTHORIZATION_TOKEN"})};
  if (source.url.empty()) return std::optional<RoleSource>();
  ASSIGN_OR_RETURN(const Endpoint origin,
                   CheckRoleUrl(path.empty() ? kFull : kRelative, source.url));
  const bool is_local = IsLoopbackHost(origin.host) || IsContainerAgent(origin.host);
  if (!is_local && origin.scheme != "https://") {
    return Error(Code::kInvalidArgument,
                 fmt::format("{} would fetch keys from {} without encryption: use https, a "
                             "loopback address, or the agent of ECS or EKS",
                             kFull, origin.host));
  }
  source.use_proxy = !is_local;
  return std::optional(std::move(source));
}

}  // namespace

Result<std::optional<RoleSource>> FindRoleSource(const AwsVariables& variables,
                                                 const std::string& region) {
  ASSIGN_OR_RETURN(std::optional<RoleSource> web, FindWebIdentity(variables, region));
  if (web) return web;
  return FindContainerEndpoint(variables);
}

}  // namespace beachdb::objects
