// The part that all queries share: opening the index, running in time slices, and
// reporting to FT.PROFILE. A handler parses its options, calls OpenQuery, and runs its QueryTask.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "search/query/context.h"
#include "search/query/options.h"
#include "search/query/query.h"
#include "service/call.h"

namespace beachdb::service {

// The arguments of a query, which FT.PROFILE has at other positions.
struct QueryRequest {
  // Returns those of `COMMAND index query [option ...]`.
  static QueryRequest Of(Arguments args) { return {args[1], args[2], args.subspan(3)}; }
  static QueryRequest Of(const Call& call) { return Of(call.args); }

  std::string_view index;
  std::string_view text;
  search::Words options;
  bool is_profiled = false;
};

struct OpenedQuery {
  search::Index index;
  search::Query query;
  std::uint64_t timeout_ms = 0;
  bool is_profiled = false;
  bool is_explained = is_profiled;  // If true, the accounts describe their methods.
  Charge::Kind memory_kind = Charge::Kind::kTransient;
};

// Returns the work of parsing the text of a query.
std::uint64_t ParseWorkOf(std::string_view query);

// Opens the index and parses the query. If it returns nullopt, the command has been postponed until
// the backfill has advanced, and the handler must return OK at once.
Result<std::optional<OpenedQuery>> OpenQuery(Call& call, const QueryRequest& request,
                                             const search::QueryOptions& options);

// At the start of each slice, the task checks TIMEOUT and the user's rights. An error discards the
// part of the reply that has been written, so a client never gets a partial result.
class QueryTask : public Task {
 public:
  Result<bool> Run(Call& call) final;

 protected:
  QueryTask(Call& call, OpenedQuery opened);

  // Works like Task::Run within a slice of context(), and writes exactly one value as the reply. It
  // must ask context().ShouldYield(), which also counts the bytes of the reply.
  virtual Result<bool> Continue(Call& call) = 0;

  search::QueryContext& context() { return context_; }
  const search::Query& query() const { return query_; }
  // Lets TIMEOUT and FormatElapsedMs count from now.
  void RestartClock(const Call& call) { started_at_ = call.service.clock.MonotonicNanos(); }
  std::string FormatElapsedMs(const Call& call) const;

 private:
  class Slice;

  Status CheckTimeout(const Call& call) const;
  void ReplyProfile(Call& call) const;

  Charge charge_;
  search::QueryContext context_;
  const search::Query query_;
  const std::uint64_t timeout_ms_;
  std::uint64_t started_at_;
  const bool reports_profile_;
  std::uint64_t slices_ = 0;
};

// Returns a charge on the client's connection. Retained memory needs an owner, so it gets one of
// its own if the command has no connection.
Charge NewQueryCharge(Call& call, Charge::Kind kind);

// Turns the `count` pairs that were written since `mark` into a map.
void EncloseMapSince(protocol::Reply& reply, std::size_t mark, std::size_t count);

}  // namespace beachdb::service
