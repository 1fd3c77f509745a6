// Answers the requests for the inspector's JSON routes (docs/internals/http-inspector.md). The
// functions are thread-safe.
#pragma once

#include <string_view>
#include <vector>

#include "http/http_message.h"
#include "http/http_site.h"
#include "inspector/subject.h"
#include "service/auth/users.h"

namespace beachdb::inspector {

// Returns the response to a request of `user`, who has logged in. The function may wait for the
// disk.
// REQUIRES: the path starts with kApiPath.
server::HttpResponse Respond(const Subject& subject, const service::User& user,
                             const server::HttpRequest& request);

// Returns kInspect if the path is a route that may read files, and kMonitor for any other path.
server::HttpWork WorkOf(std::string_view path);

// Returns whether the request concerns the keys of a shard, so that any of its replicas may answer.
bool MayUseAnyReplica(const server::HttpRequest& request);

// Returns the names of all routes, such as "tree".
std::vector<std::string_view> RouteNames();

}  // namespace beachdb::inspector
