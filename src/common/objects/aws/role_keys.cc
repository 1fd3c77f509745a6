#include "objects/aws/role_keys.h"

#include <algorithm>
#include <cstddef>
#include <ctime>
#include <map>
#include <string>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "base/try.h"
#include "objects/ascii.h"
#include "objects/aws/variables.h"
#include "objects/http/url.h"
#include "objects/http/xml_reader.h"

namespace beachdb::objects {
namespace {

constexpr std::size_t kRoleReplyBytesMax = 64u << 10;

// Holds the texts of a reply by their names. A malformed reply has none.
using ReplyFields = std::map<std::string, std::string>;

ReplyFields FieldsOfJson(const std::string& body) {
  ReplyFields fields;
  const auto json = nlohmann::json::parse(body, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) return fields;
  for (const auto& item : json.items()) {
    if (item.value().is_string()) fields[item.key()] = item.value().get<std::string>();
  }
  return fields;
}

ReplyFields FieldsOfXml(const std::string& body) {
  ReplyFields fields;
  const Status read = ReadXml(body, [&](std::string_view path, const std::string& text) {
    fields.emplace(path.substr(path.rfind('/') + 1), TrimBlanks(text));
  });
  return read.ok() ? fields : ReplyFields();
}

// Parses a time such as 2026-01-31T09:30:00.5Z, and ignores its fraction.
std::optional<std::int64_t> ParseExpiration(const std::string& text) {
  std::tm parts{};
  const bool is_utc = text.ends_with('Z') || text.ends_with("+00:00");
  if (!is_utc || ::strptime(text.c_str(), "%Y-%m-%dT%H:%M:%S", &parts) == nullptr) {
    return std::nullopt;
  }
  return ::timegm(&parts);
}

Error RoleRefusal(const HttpReply& reply, const ReplyFields& fields, std::string_view token) {
  const std::string code = FirstOf(fields, {"Code", "code"});
  // The agent of EKS explains a refusal in plain text.
  const bool is_plain = fields.empty() && reply.status >= 400;
  const std::string why =
      is_plain ? std::string(TrimBlanks(reply.body)) : FirstOf(fields, {"Message", "message"});
  std::string message = fmt::format("it answered {}", reply.status);
  if (!code.empty()) message += " " + WithoutSecrets(code, {token});
  if (!why.empty()) message += fmt::format(" ({})", WithoutSecrets(why, {token}));
  // STS also reports an invalid token when it has failed to fetch the keys of the token's issuer.
  const bool is_temporary = reply.status >= 500 || reply.status == 408 || reply.status == 429 ||
                            code == "Throttling" || code == "IDPCommunicationError" ||
                            code == "InvalidIdentityToken";
  if (is_temporary) return {Code::kIoError, message};
  return {Code::kInvalidArgument,
          message + ": check the token, and that the role's trust policy admits this pod or task"};
}

Result<RoleKeys> AskForRoleKeys(const RoleSource& source, FileSystem& fs, HttpClient& http) {
  std::string token = source.token;
  if (!source.token_file.empty()) {
    ASSIGN_OR_RETURN(
        token,
        ReadSecretFile(fs, source.token_file).WithContext("the token file must be readable: "));
  }
  if (std::ranges::any_of(token, [](char c) { return c < ' ' || c > '~'; })) {
    return Error(Code::kInvalidArgument,
                 "the token has a line end or a character outside ASCII: remove it");
  }
  HttpRequest request{.method = "GET",
                      .url = source.url,
                      .reply_bytes_max = kRoleReplyBytesMax,
                      .use_proxy = source.use_proxy};
  std::string form;
  if (source.kind == RoleSource::Kind::kWebIdentity) {
    form = fmt::format(
        "Action=AssumeRoleWithWebIdentity&RoleArn={}&RoleSessionName={}"
        "&Version=2011-06-15&WebIdentityToken={}",
        UriEscape(source.role_arn), UriEscape(source.session_name), UriEscape(token));
    request.method = "POST";
    request.headers.emplace_back("Content-Type: application/x-www-form-urlencoded");
    request.body = form;
  } else if (!token.empty()) {
    request.headers.push_back("Authorization: " + token);
  }
  ASSIGN_OR_RETURN(const HttpReply reply, http.Send(request));
  return ParseRoleReply(source.kind, reply, token);
}

}  // namespace

Result<RoleKeys> FetchRoleKeys(const RoleSource& source, FileSystem& fs, HttpClient& http) {
  const bool is_container = source.kind == RoleSource::Kind::kContainer;
  return AskForRoleKeys(source, fs, http)
      .WithContext(fmt::format(
          "asking {} at {} for the role's keys: ", is_container ? "the container endpoint" : "STS",
          OriginOf(source.url)));
}

Result<RoleKeys> ParseRoleReply(RoleSource::Kind kind, const HttpReply& reply,
                                std::string_view token) {
  const bool is_container = kind == RoleSource::Kind::kContainer;
  const ReplyFields fields = is_container ? FieldsOfJson(reply.body) : FieldsOfXml(reply.body);
  if (reply.status != 200) return RoleRefusal(reply, fields, token);
  RoleKeys keys{.expires_at_seconds = ParseExpiration(FirstOf(fields, {"Expiration"}))};
  ASSIGN_OR_RETURN(keys.credentials,
                   CredentialsIn(fields, {"AccessKeyId", "SecretAccessKey",
                                          is_container ? "Token" : "SessionToken"})
                       .WithContext("in its reply, "));
  if (!keys.credentials.access_key_id.empty()) return keys;
  return Error(Code::kIoError, "its reply holds no keys: check the address");
}

}  // namespace beachdb::objects
