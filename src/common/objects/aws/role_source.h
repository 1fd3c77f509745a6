// Finds the service that issues the temporary keys of a role. Only explicit variables name one, and
// it is never an instance metadata service. Nothing here uses the network.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "beachdb/result.h"
#include "objects/aws/variables.h"

namespace beachdb::objects {

struct RoleSource {
  enum class Kind : std::uint8_t {
    kContainer,    // the endpoint of ECS or of EKS Pod Identity
    kWebIdentity,  // the Security Token Service (STS)
  };
  Kind kind = Kind::kContainer;
  std::string url;
  bool use_proxy = false;
  std::string token_file;  // is read for each request, because its token is rotated
  std::string token;       // is used if there is no file
  // Only a web identity has these two.
  std::string role_arn;
  std::string session_name;
};

// Returns nullopt if the variables name no role. An error is kInvalidArgument.
Result<std::optional<RoleSource>> FindRoleSource(const AwsVariables& variables,
                                                 const std::string& region);

}  // namespace beachdb::objects
