// Counts the requests of a node that a sharded cluster would refuse or slow down, from the node's
// start on. The hashed databases are not chosen yet, so each finding says for which layouts it
// holds. Each session reports its requests through session_audit.h.
//
// Thread safety: thread-safe.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "server_base/slots.h"
#include "service/command_spec.h"
#include "service/status/relaxed_atomic.h"

namespace beachdb::service {

class ShardAudit {
 public:
  // Once there are this many findings, a new kind of request counts for every layout. The commands
  // and the databases then limit the number of findings.
  static constexpr std::size_t kExactFindingsMax = 1024;

  enum class Reason : std::uint8_t { kCrossSlot, kUnsupported, kPipeline };
  // Describes the requests that one finding counts.
  struct Kind {
    bool HoldsFor(const cluster::Layout& layout) const;
    friend auto operator<=>(const Kind&, const Kind&) = default;

    std::string_view command;
    int database = 0;
    Reason reason = Reason::kCrossSlot;
    std::uint16_t databases = 0;  // has one bit for each database of the request's keys
    bool if_all_hashed = true;    // The finding holds if all those databases are hashed.
    bool if_any_whole = true;     // The finding holds if one of them is whole.
  };

  explicit ShardAudit(const CommandTable& commands);

  // Returns false if no layout refuses the command outside a transaction. It takes no lock.
  bool Examines(const CommandSpec& spec) const { return examined_[commands_.IndexOf(spec)]; }
  // Counts a request, and returns the kind of its finding. All times are monotonic nanoseconds.
  Kind Note(Kind kind, std::uint64_t now, std::string_view client,
            const std::function<std::string()>& example) EXCLUDES(mu_);
  // A wait or a watch counts as seen at every moment between these two calls.
  // REQUIRES: Note has returned `kind`.
  void Open(const Kind& kind) EXCLUDES(mu_);
  void Close(const Kind& kind, std::uint64_t now) EXCLUDES(mu_);

  // The JSON arrays that docs/reference/cluster-clients.md describes.
  struct Report {
    std::string refused;
    std::string pipelines;
  };
  Report ReportFor(const cluster::Layout& layout, std::uint64_t now) const EXCLUDES(mu_);

  RelaxedAtomic dry_runs;  // in progress
  RelaxedAtomic requests;  // It counts only during dry runs, because all reactors share it.

 private:
  struct Finding {
    std::uint64_t count = 0;
    std::uint64_t open = 0;
    std::uint64_t seen_at = 0;
    std::uint64_t next_example_at = 0;
    std::string example;
    std::string client;
  };

  const CommandTable& commands_;
  std::vector<bool> examined_;
  mutable Mutex mu_;
  std::map<Kind, Finding> findings_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
