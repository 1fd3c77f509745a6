// Runs the reads that a reactor has received in one event loop iteration together. They share one
// evaluator, one reading of the time of day, and one snapshot if they need any. The keys of several
// connections are looked up at once, so that their cache misses overlap even without pipelines.
//
// All requests have arrived before the batch reads anything, so each sees all earlier writes.
//
// Only the thread of the owning reactor may use this class.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "service/dispatch/dispatch_context.h"
#include "service/pipeline.h"

namespace beachdb::server {

class Connection;

class ReadBatch {
 public:
  // Adds the connection's next pipeline. REQUIRES: Dispatcher::MayReadAtOnce has accepted it.
  void Add(Connection& connection, const service::Pipeline& pipeline) {
    reads_.push_back({&connection, &pipeline});
  }
  // Runs the pipelines, and empties the batch. Returns the connections that must be served again.
  // The result is valid until the next call.
  std::span<Connection* const> Run(service::Service& service, service::DispatchLoop& loop);

 private:
  struct Read {
    Connection* connection;
    const service::Pipeline* pipeline;
    std::size_t planned = 0;
  };

  std::vector<Read> reads_;
  std::vector<Connection*> unfinished_;
};

}  // namespace beachdb::server
