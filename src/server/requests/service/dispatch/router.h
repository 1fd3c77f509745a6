// The interface through which a sharded cluster divides a run into parts for its shards, and puts
// their replies in order. The layer `routing` implements it. A node uses routers from the root's
// seal on (see Service::is_sharded).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>

#include "beachdb/result.h"
#include "service/dispatch/part.h"

namespace beachdb::service {

class Run;

// Routes the runs of one pipeline, one after another. Thread safety: none.
class Router {
 public:
  virtual ~Router() = default;

  // Prepares for a run, which must stay alive during the calls of the next three functions.
  virtual void Begin(Run& run) = 0;
  // Returns the parts for some of the run's next commands, or nullopt if the run must wait for the
  // next view of the shards. The result is empty if the router itself answers the first command.
  virtual std::optional<std::span<Part>> Divide() = 0;
  // Takes the replies of those parts, which have all ended, and passes the replies that are next in
  // order to Run::Answer. If the only part was the client's own pipeline, the run has done that.
  virtual void Collect() = 0;
  // Answers all remaining commands of the pipeline with `why`.
  virtual void GiveUp(const Error& why) = 0;

  // Returns whether a command has begun, and needs further parts.
  virtual bool has_open_command() const = 0;
  // Returns whether it has replies that wait for those of earlier commands.
  virtual bool holds_replies() const = 0;
  // Returns when the present parts must be refused although the run is not late, or kForever.
  virtual std::uint64_t deadline() const = 0;
};

// Creates the routers of a node. Thread safety: thread-safe.
class RouterFactory {
 public:
  virtual ~RouterFactory() = default;
  virtual std::unique_ptr<Router> NewRouter(DispatchContext& context) = 0;
};

}  // namespace beachdb::service
