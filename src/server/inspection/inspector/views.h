// Declares one function for each route of docs/internals/http-inspector.md. routes.cc has checked
// the user's right to the route, and the names of the parameters.
#pragma once

#include <cstdint>
#include <string>

#include "inspector/call.h"
#include "io/clock.h"
#include "types/metadata.h"
#include "types/stream/id_scan.h"

namespace beachdb::inspector {

// overview.cc
Reply OverviewView(const Call& call);
// Returns the part of the overview that the charts need. It does not wait for the disk.
std::string SampleJson(service::Service& running);
// Returns the milliseconds since `started`, which is in nanoseconds on the monotonic clock.
std::uint64_t UptimeMs(Clock& clock, std::uint64_t started);

// sample_log.cc
Reply SamplesView(const Call& call);

// server_views.cc
Reply SessionView(const Call& call);
Reply ClusterView(const Call& call);
Reply SlowLogView(const Call& call);
// Returns whether the database belongs to a server, or may do so.
bool HasLogicalDatabases(const Call& call);

// load_views.cc
Reply ClientsView(const Call& call);
Reply CommandsView(const Call& call);

// tree_views.cc
Reply TreeView(const Call& call);
Reply EventsView(const Call& call);
Reply TableView(const Call& call);
Reply BlocksView(const Call& call);
Reply EntriesView(const Call& call);
Reply BytesView(const Call& call);

// key_list.cc
Reply KeysView(const Call& call);
Reply SearchView(const Call& call);

// key_usage.cc
Reply DatabasesView(const Call& call);
Reply UsageView(const Call& call);

// hot_keys.cc
Reply HottestView(const Call& call);

// value_view.cc
Reply ValueView(const Call& call);
// Returns the bytes of a document, the items of a Bloom filter, or the elements of another type.
Result<std::uint64_t> ShownSize(const types::Metadata& metadata);
// Returns the stream IDs that a scan in `order` has yet to visit, given the parameter "cursor".
Result<types::StreamRange> StreamRangeOf(const Call& call, ScanOrder order);

// document_view.cc
Reply DocumentView(const Call& call);

// indexes_view.cc
Reply IndexesView(const Call& call);
Reply FailuresView(const Call& call);

// stream_views.cc
Reply GroupsView(const Call& call);
Reply ConsumersView(const Call& call);
Reply PendingView(const Call& call);

// queues_view.cc
Reply QueuesView(const Call& call);

// archived_writes.cc
Reply ArchivedWritesView(const Call& call);

// read_views.cc
Reply ExplainView(const Call& call);
Reply HistoryView(const Call& call);

}  // namespace beachdb::inspector
