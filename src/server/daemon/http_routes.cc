#include "daemon/http_routes.h"

#include <algorithm>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/base64.h"
#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "base/utf8.h"
#include "beachdb/result.h"
#include "commands/command_runner.h"
#include "commands/keys/key_scan.h"
#include "daemon/access/exposure.h"
#include "daemon/shard_inspection.h"
#include "inspector/page.h"
#include "inspector/routes.h"
#include "protocol/reply.h"
#include "protocol/words.h"
#include "reports/metric_export.h"
#include "reports/shard_facts.h"
#include "reports/stop_safety.h"
#include "service/errors.h"
#include "service/eviction/access_table.h"
#include "service/eviction/key_uses.h"
#include "service/session/session.h"
#include "service/time_units.h"
#include "types/snapshot_records.h"
#include "types/string/string.h"

namespace beachdb::server {
namespace {

constexpr const char* kLoginNeeded = "authentication required: send a valid user name and password";
constexpr const char* kTokenNeeded =
    "this server has only a Unix socket, so HTTP needs a password or the token: use the address "
    "of the inspector from the server's log, or log in as a user with a password";
constexpr std::string_view kKeyPath = "/v1/keys/";
constexpr const char* kIndex =
    "/health\n/ready\n/metrics\n/status\n/v1/keys/KEY?db=\n/v1/"
    "range?from=&to=&prefix=&reverse=&limit=&db=\n";

// Builds the JSON response to a key or range request. JSON escaping can make the body six times as
// large as the stored bytes, so its size is computed and checked against the client-memory limit
// before it is allocated.
//
// This class is not thread-safe.
class JsonBody {
 public:
  // Appends text that is already JSON.
  void Raw(std::string json) { parts_.push_back({std::move(json)}); }
  // Appends a field in the format of JsonObject::Bytes. The bytes must stay valid until Finish.
  void Bytes(std::string_view name, std::string_view bytes);
  // Appends a record as a JSON object. The expiry time is omitted if `expires_at_ms` is 0.
  void Record(std::string_view key, std::string_view value, std::uint64_t expires_at_ms);
  // Works like Record for a collection, which has a null value and the name of its type.
  void Collection(std::string_view key, std::string_view type, std::uint64_t expires_at_ms);

  // Encodes the body and returns the response. Returns an error if the body exceeds
  // max-request-size or client-memory, or if the monotonic clock passes `deadline`.
  Result<HttpResponse> Finish(service::Service& service, std::uint64_t deadline) const;

 private:
  struct Part {
    std::string json;
    std::string_view bytes = {};  // raw bytes that are escaped and written after `json`
    bool base64 = false;
  };

  void EndRecord(std::uint64_t expires_at_ms);
  // Passes the body to `emit` in small pieces, and stops at its first error.
  template <typename Emit>
  Status Encode(Emit emit) const;

  std::vector<Part> parts_;
};

void JsonBody::Bytes(std::string_view name, std::string_view bytes) {
  const bool base64 = !IsUtf8(bytes);
  parts_.push_back({fmt::format("\"{}{}\":\"", name, base64 ? "_base64" : ""), bytes, base64});
  Raw("\"");
}

void JsonBody::Record(std::string_view key, std::string_view value, std::uint64_t expires_at_ms) {
  Raw("{");
  Bytes("key", key);
  parts_.back().json += ',';
  Bytes("value", value);
  EndRecord(expires_at_ms);
}

void JsonBody::Collection(std::string_view key, std::string_view type,
                          std::uint64_t expires_at_ms) {
  Raw("{");
  Bytes("key", key);
  parts_.back().json += fmt::format(R"(,"value":null,"type":"{}")", type);
  EndRecord(expires_at_ms);
}

void JsonBody::EndRecord(std::uint64_t expires_at_ms) {
  parts_.back().json +=
      expires_at_ms != 0 ? fmt::format(",\"expires_at_ms\":{}}}", expires_at_ms) : "}";
}

template <typename Emit>
Status JsonBody::Encode(Emit emit) const {
  // Values are encoded in pieces of this size. Base64 encodes 3 bytes at a time, so a multiple of 3
  // ensures that only the last piece ends with padding.
  constexpr std::size_t kPieceBytes = 3 * 4096;
  for (const Part& part : parts_) {
    RETURN_IF_ERROR(emit(part.json));
    for (std::string_view rest = part.bytes; !rest.empty();) {
      std::size_t size = std::min(rest.size(), kPieceBytes);
      // Extend the piece so that it does not split a UTF-8 character.
      while (!part.base64 && size < rest.size() && (rest[size] & 0xc0) == 0x80) ++size;
      const std::string piece =
          part.base64 ? Base64Encode(rest.substr(0, size)) : JsonQuote(rest.substr(0, size));
      RETURN_IF_ERROR(emit(part.base64 ? std::string_view(piece)
                                       : std::string_view(piece).substr(1, piece.size() - 2)));
      rest.remove_prefix(size);
    }
  }
  return OkStatus();
}

Result<HttpResponse> JsonBody::Finish(service::Service& service, std::uint64_t deadline) const {
  const std::uint64_t size_max = service.settings.max_request_size;
  std::size_t size = 0;
  RETURN_IF_ERROR(Encode([&](std::string_view piece) -> Status {
    size += piece.size();
    if (size <= size_max) return service::CheckDeadline(service, deadline);
    service.metrics.too_large.Add();
    return service::InvalidArgument("the JSON would be larger than " + FormatBytes(size_max) +
                                    " (max-request-size): read the value through the main port");
  }));
  HttpResponse response{.charge = std::make_shared<service::Charge>(service.memory)};
  RETURN_IF_ERROR(response.charge->Grow(size));
  response.body.reserve(size);
  RETURN_IF_ERROR(Encode([&](std::string_view piece) {
    response.body += piece;
    return service::CheckDeadline(service, deadline);
  }));
  return response;
}

// Serves one HTTP request with a temporary session, whose commands run on the calling thread.
class HttpReader {
 public:
  HttpReader(service::Service& service, const HttpRequest& request)
      : service_(service),
        request_(request),
        deadline_(request.deadline != 0
                      ? request.deadline
                      : service.clock.MonotonicNanos() + service.settings.deadline),
        session_(service, service.last_connection.Add(), request.peer),
        runner_(service, session_, deadline_) {
    session_.SetCertifiedName(request.certified_name);
  }

  bool LogIn() {
    const std::string_view header = request_.authorization;
    if (!protocol::Is(header.substr(0, 6), "basic ")) return session_.logged_in();
    const std::string both = Base64Decode(header.substr(6)).value_or("");
    const std::size_t colon = both.find(':');
    if (colon == std::string::npos) return false;
    return session_
        .LogIn(service::VerifyPassword(
            service_, {colon == 0 ? "default" : both.substr(0, colon), both.substr(colon + 1)},
            *session_.failed_logins()))
        .ok();
  }

  // Returns the user, or nullptr if a reload has removed the user since LogIn.
  const service::User* user() { return session_.user(); }
  // Returns the login as of the latest call of user().
  const service::Login& login() const { return session_.login(); }

  Result<HttpResponse> Key(const std::string& key) {
    RETURN_IF_ERROR(Begin({"db"}));
    if (service_.is_sharded()) return KeyOfShard(key);
    // Pass a GET command to the session, so that it validates the key, checks the user's
    // permissions and adds the database prefix. Then read the key directly from the engine instead
    // of running the GET, because the response also needs the expiry time, which GET does not
    // return.
    const auto admitted = std::make_shared<service::Pipeline>(session_.id(), service_.memory);
    service::Pipeline& pipeline = *admitted;
    session_.Admit({{"GET", key}}, pipeline);
    if (pipeline.lookups() == 0)
      return runner_.RunAdmitted(admitted).error();  // The session has refused the command.
    const std::shared_ptr<Db> db = pipeline.shard->db.Current();
    KeyLookup lookup;
    lookup.key = pipeline.Lookup(0);
    types::SnapshotRecords records(*db);
    if (service_.is_sharded()) return KeyOfShard(key);  // The snapshot may follow the root's seal.
    db->LookupMany(std::span(&lookup, 1), {.snapshot = &records.snapshot()});
    RETURN_IF_ERROR(lookup.status);
    if (!lookup.value) return HttpError(404, "no such key");
    service::NoteKeyRead(*pipeline.shard, lookup.key);
    JsonBody json;
    const types::Record record{key, lookup.value->view(), lookup.expires_at_ms, lookup.marked()};
    std::string buffer;
    service::Charge charge(service_.memory);
    if (types::IsString(record)) {
      ASSIGN_OR_RETURN(const types::String string, types::String::Open(records, record));
      if (string.is_chunked()) RETURN_IF_ERROR(charge.Grow(string.size()));
      ASSIGN_OR_RETURN(const std::string_view value, string.Read(0, string.size(), buffer));
      json.Record(key, value, record.expires_at_ms);
    } else {
      json.Collection(key, service::TypeNameOf(record), record.expires_at_ms);
    }
    json.Raw("\n");
    return json.Finish(service_, deadline_);
  }

  Result<HttpResponse> Range() {
    RETURN_IF_ERROR(Begin({"db", "from", "to", "prefix", "reverse", "limit"}));
    const std::string_view order = request_.Parameter("reverse", "0");
    const bool reverse = order != "0" && order != "false";
    std::vector<std::string_view> open = {"BEACH.OPEN", request_.Parameter("from"),
                                          request_.Parameter("to"), "PREFIX",
                                          request_.Parameter("prefix")};
    if (reverse) open.emplace_back("REV");
    RETURN_IF_ERROR(runner_.Run(open));
    if (protocol::ParseInteger(request_.Parameter("limit", "1")).value_or(0) < 1)
      return service::InvalidArgument("limit: expected a number above 0");
    ASSIGN_OR_RETURN(const Answer page,
                     runner_.Run({"BEACH.NEXT", "1", request_.Parameter("limit", "100")}));
    ASSIGN_OR_RETURN(const Answer more,
                     page.items.empty() ? Answer() : runner_.Run({"BEACH.NEXT", "1", "1"}));
    JsonBody json;
    json.Raw(R"({"records":[)");
    for (const Answer& record : page.items) {
      if (&record != page.items.data()) json.Raw(",");
      AddRecord(record, json);
    }
    json.Raw(more.items.empty() ? R"(],"more":false)" : R"(],"more":true,)");
    if (!more.items.empty())
      json.Bytes(reverse ? "next_to" : "next_from",
                 *(reverse ? page : more).items.back().items[0].bytes);
    json.Raw("}\n");
    return json.Finish(service_, deadline_);
  }

 private:
  // Adds a record of BEACH.NEXT.
  static void AddRecord(const Answer& record, JsonBody& json) {
    const std::vector<Answer>& fields = record.items;
    if (fields[1].bytes) {
      json.Record(*fields[0].bytes, *fields[1].bytes, *fields[2].integer);
    } else {
      json.Collection(*fields[0].bytes, *fields[3].bytes, *fields[2].integer);
    }
  }

  // The key's shard may be on another node. A scan of this one key concerns only that shard, and
  // returns the value and the expiry time from one state.
  Result<HttpResponse> KeyOfShard(const std::string& key) {
    const auto database = protocol::ParseInteger(request_.Parameter("db", "0")).value_or(0);
    RETURN_IF_ERROR(service::CheckKey(static_cast<int>(database), key));
    RETURN_IF_ERROR(runner_.Run({"BEACH.OPEN", key, key + '\0'}));
    ASSIGN_OR_RETURN(const Answer page, runner_.Run({"BEACH.NEXT", "1", "1"}));
    if (page.items.empty()) return HttpError(404, "no such key");
    if (service_.accesses->Tracks(static_cast<int>(database)))
      RETURN_IF_ERROR(runner_.Run({"TOUCH", key}));
    JsonBody json;
    AddRecord(page.items[0], json);
    json.Raw("\n");
    return json.Finish(service_, deadline_);
  }

  // In a sharded cluster, the router waits for the barriers of the shards instead.
  Status AwaitBarrier() {
    if (service_.is_sharded()) return OkStatus();
    LogView& log = service_.shard().log;
    const std::uint64_t barrier = log.RequestBarrier();
    while (!log.HasPassed(barrier) && !service_.is_sharded()) {
      RETURN_IF_ERROR(log.Available());
      RETURN_IF_ERROR(service::CheckDeadline(service_, deadline_));
      service_.clock.SleepNanos(service::kMillisecond);
    }
    return OkStatus();
  }

  Status Begin(std::initializer_list<std::string_view> parameters) {
    for (const auto& [name, value] : request_.query) {
      if (std::count(parameters.begin(), parameters.end(), name) == 0)
        return service::InvalidArgument("no such parameter: " + name);
    }
    RETURN_IF_ERROR(AwaitBarrier());
    if (const std::string_view database = request_.Parameter("db", "0"); database != "0")
      RETURN_IF_ERROR(runner_.Run({"SELECT", database}).WithContext("db: "));
    return OkStatus();
  }

  service::Service& service_;
  const HttpRequest& request_;
  const std::uint64_t deadline_;
  service::Session session_;
  service::CommandRunner runner_;
};

// Returns true if the request may come from a foreign web page. Such a page can make a browser send
// requests here, and can read the responses if its own host name resolves to this server (DNS
// rebinding). A password or TLS prevents that. Without either, the Host header must be a local
// name.
bool IsCrossSite(const service::Service& service, const HttpRequest& request) {
  if (HasForeignOrigin(request)) return true;
  const bool secured =
      service.users.WithoutPassword("") == nullptr || !service.settings.tls_cert.empty();
  return !secured && service.settings.insecure == 0 && HasForeignHost(request);
}

// REQUIRES: the request has logged in as the user.
bool HasShownSecret(const HttpRequest& request, const service::User& user) {
  const bool has_password = !user.password_hash.empty() || !user.password_digests.empty();
  return request.has_token || !request.certified_name.empty() ||
         (has_password && !user.accepts_any_password);
}

bool IsPublicPath(std::string_view path) {
  return path == "/" || path == "/health" || path == "/ready";
}

// Returns whether the path describes the node or its cluster, and shows no keys.
bool ShowsOnlyState(std::string_view path) {
  if (!path.starts_with(inspector::kApiPath)) return path == "/metrics" || path == "/status";
  path.remove_prefix(inspector::kApiPath.size());
  return path == "session" || path == "overview" || path == "samples" || path == "cluster";
}

HttpResponse AnswerReadiness(const service::Service& service, const HttpRequest& request) {
  const std::string_view purpose = request.Parameter("to");
  if (!purpose.empty() && purpose != "stop") return HttpError(400, "to: the only value is stop");
  if (!service.ready()) return {503, "not ready: /status says why\n", kPlainText};
  if (purpose == "stop" && service.cluster != nullptr &&
      !service::IsSafeToStop(*service.cluster->status(), ShardingStatusOf(service).get()))
    return {503, "a quorum needs this node: beach cluster status says why\n", kPlainText};
  return {200, "ready\n", kPlainText};
}

// Returns the response to a request that needs neither a login nor the database, such as a health
// probe. Returns nullopt for any other request. Never blocks.
std::optional<HttpResponse> RespondWithoutLogin(const service::Service& service,
                                                const HttpRequest& request) {
  const std::string& path = request.path;
  // Allow OPTIONS on the paths that need no login, because HAProxy's health check uses that method
  // by default.
  if (!request.is_read() && (request.method != "OPTIONS" || !IsPublicPath(path)))
    return MethodRefusal();
  if (IsCrossSite(service, request)) return CrossSiteRefusal();
  if (inspector::IsPagePath(path)) return inspector::ServePage(request);
  if (!IsPublicPath(path)) return std::nullopt;
  if (path == "/" && request.accept.starts_with("text/html")) return inspector::RedirectToPage();
  if (path == "/") return HttpResponse{200, kIndex, kPlainText};
  if (path == "/health") return HttpResponse{200, "alive\n", kPlainText};
  return AnswerReadiness(service, request);
}

HttpResponse Inspect(service::Service& service, const service::Login& login,
                     const HttpRequest& request, const inspector::SampleLog* samples,
                     inspector::ArchiveSearch* archive) {
  HttpResponse response = InspectShard(service, login, request, samples, archive);
  response.charge = std::make_shared<service::Charge>(service.memory);
  const Status charged = response.charge->Grow(response.body.size());
  return charged.ok() ? std::move(response) : HttpError(503, charged.error().ToString());
}

}  // namespace

HttpContext ServerSite::context() {
  return {service_.clock,
          service_.logger,
          service_.memory,
          service_.settings.deadline,
          service_.settings.stall_timeout,
          service_.metrics.protocol_errors,
          service_.metrics.deadlines_passed};
}

bool ServerSite::IsPublic(std::string_view path) const {
  return IsPublicPath(path) || inspector::IsPagePath(path);
}

std::optional<HttpResponse> ServerSite::RespondAtOnce(const HttpRequest& request) const {
  return RespondWithoutLogin(service_, request);
}

HttpWork ServerSite::WorkOf(const HttpRequest& request) const {
  return request.path.starts_with("/v1/") ? HttpWork::kRead : inspector::WorkOf(request.path);
}

void ServerSite::AddHeaders(const HttpRequest& request, HttpResponse& response) const {
  // The inspector has its own login form, so its responses must not open the browser's prompt.
  if (request.path.starts_with(inspector::kPagePath)) {
    response.headers += inspector::kPolicyHeader;
  } else if (response.status == 401) {
    response.headers += "WWW-Authenticate: Basic realm=\"beachd\"\r\n";
  }
}

std::optional<HttpResponse> ServerSite::CheckLogin(const HttpRequest& request) {
  if (HttpReader(service_, request).LogIn()) return std::nullopt;
  return HttpError(401, kLoginNeeded);
}

HttpResponse Respond(service::Service& service, const HttpRequest& request,
                     const inspector::SampleLog* samples, inspector::ArchiveSearch* archive) {
  if (std::optional<HttpResponse> response = RespondWithoutLogin(service, request))
    return *std::move(response);
  const std::string& path = request.path;
  // The lease comes first, because its renewal may bring other users.
  const bool has_current_users = service.users.are_current();
  HttpReader reader(service, request);
  if (!reader.LogIn()) return HttpError(401, kLoginNeeded);
  const service::User* const user = reader.user();
  if (user == nullptr) return HttpError(401, kLoginNeeded);
  // The metrics hold no text of users.
  if (NeedsHttpToken(service.settings) && !HasShownSecret(request, *user) && path != "/metrics")
    return HttpError(403, kTokenNeeded);
  if (user->is_anonymous() && IsDeniedOnHttp(service, request.peer))
    return HttpError(403, "the user 'default' has no password, so only local clients are admitted");
  if (!has_current_users && !ShowsOnlyState(path))
    return HttpError(503, "this node may have missed a change of the users; use another node");
  if (path.starts_with(inspector::kApiPath))
    return Inspect(service, reader.login(), request, samples, archive);
  if (path == "/metrics" || path == "/status") {
    if (const Status allowed = user->CheckRule("info"); !allowed.ok())
      return HttpError(allowed.error());
  }
  if (path == "/metrics")
    return {200, MetricsText(service), "text/plain; version=0.0.4; charset=utf-8"};
  if (path == "/status") return {200, StatusJson(service) + "\n"};
  if (path != "/v1/range" && !path.starts_with(kKeyPath))
    return HttpError(404, "no such path: GET / lists the paths");
  Result<HttpResponse> read =
      path == "/v1/range" ? reader.Range() : reader.Key(path.substr(kKeyPath.size()));
  return read.ok() ? *std::move(read) : HttpError(read.error());
}

}  // namespace beachdb::server
