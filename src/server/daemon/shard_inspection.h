// Answers a request of the inspector for any shard. If this node has no usable replica of the
// shard, it relays the request to another node as the remote read BEACH.INSPECT. That node checks
// the user's rights again. The functions are thread-safe, and may wait for the disk or for that
// node.
#pragma once

#include "http/http_message.h"
#include "inspector/subject.h"
#include "service/auth/login.h"
#include "service/service.h"

namespace beachdb::server {

// Returns the response for the shard that the parameter "shard" names. REQUIRES: `login` has a
// user.
HttpResponse InspectShard(service::Service& service, const service::Login& login,
                          const HttpRequest& request, const inspector::SampleLog* samples,
                          inspector::ArchiveSearch* archive);

// Returns the response to a request that another node has relayed (see Host::Inspect).
service::InspectorResponse InspectForPeer(const service::Shard& shard, const service::User& user,
                                          service::Arguments words);

}  // namespace beachdb::server
