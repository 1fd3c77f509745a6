// Declares one function for each route of docs/reference/http-inspector.md. routes.cc has checked
// the user's right to the route, and the names of the parameters.
#pragma once

#include <string>
#include <vector>

#include "inspector/call.h"
#include "service/auth/users.h"

namespace beachdb::inspector {

// overview.cc
Reply OverviewView(const Call& call);

// server_views.cc
Reply SessionView(const Call& call);
Reply ClusterView(const Call& call);
Reply SlowLogView(const Call& call);

// tree_views.cc
Reply TreeView(const Call& call);
Reply EventsView(const Call& call);
Reply TableView(const Call& call);
Reply BlocksView(const Call& call);
Reply EntriesView(const Call& call);
Reply BytesView(const Call& call);

// key_list.cc
Reply KeysView(const Call& call);
// Returns the prefixes of the keys that the user may read, in ascending order.
std::vector<std::string> ReadablePrefixes(const service::User& user);

// value_view.cc
Reply ValueView(const Call& call);

// read_views.cc
Reply ExplainView(const Call& call);
Reply HistoryView(const Call& call);

}  // namespace beachdb::inspector
