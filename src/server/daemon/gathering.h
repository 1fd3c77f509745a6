// Durable writes that a busy reactor keeps for a moment, so that more of them share a sync. A sync
// costs the processors as much as several requests, and takes them from the reactor several times.
//
// They leave at the first of these:
//
//   a lull        a turn has found nothing to do; so an idle server keeps nothing
//   gather-time   has passed since writes left last; so a rare write is not kept
//   enough work   was gathered or done meanwhile, beside which a sync is cheap
//
// Who writes alone has nobody to wait for, and is not kept.
//
// Thread safety: its reactor's alone.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "daemon/connection.h"

namespace beachdb::server {

class Gathering {
 public:
  explicit Gathering(const service::Settings& settings) : settings_(settings) {}

  // At the end of a turn that has served so many connections: takes the writes out of its outgoing
  // pipelines, or adds all that it has kept.
  void HoldOrRelease(LoopState& loop, std::size_t served);
  // How long the reactor may wait for work, in nanoseconds.
  std::uint64_t timeout() const;

 private:
  const service::Settings& settings_;
  std::vector<service::PipelineRef> held_;
  std::uint64_t latest_writer_ = 0;  // a connection
  std::uint64_t released_at_ = 0;
  // Since then.
  std::size_t work_ = 0;  // commands kept, and connections served
  bool many_readers_ = false;
};

}  // namespace beachdb::server
