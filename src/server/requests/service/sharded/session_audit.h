// Finds the requests of one connection that a sharded cluster would refuse or slow down, and counts
// them in the node's ShardAudit. It cannot see the keys that a script or SORT finds while it runs.
// Only such a request takes a lock.
//
// Thread safety: none. It belongs to a Session.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "service/pipeline.h"
#include "service/service.h"
#include "service/sharded/placement.h"
#include "service/sharded/shard_audit.h"

namespace beachdb::service {

// Says where a request would run under any layout. Two layouts are enough for that, because a
// request that uses a whole database together with any other one spans slots.
struct Footprint {
  // Adds a command of the same transaction, or a WATCH before it.
  void Add(const Footprint& member);

  Placement hashed = {Placement::Kind::kSlot};  // if all databases are hashed
  Placement whole = {Placement::Kind::kSlot};   // if all databases are whole
  std::uint16_t databases = 0;                  // see ShardAudit::Kind
};

class SessionAudit {
 public:
  // `client` is the connection's address, and must outlive the object.
  SessionAudit(Service& service, std::string_view client) : service_(service), client_(client) {}
  SessionAudit(const SessionAudit&) = delete;
  SessionAudit& operator=(const SessionAudit&) = delete;
  ~SessionAudit();

  // Notes a request that the session has accepted as the command `index` of the pipeline. The
  // commands of a transaction are given only as a part of their EXEC.
  void NoteRequest(const CommandSpec& spec, const Pipeline& pipeline, std::size_t index) {
    ShardAudit& audit = service_.shard_audit;
    if (audit.dry_runs != 0) audit.requests.Add();
    if (audit.Examines(spec) && is_on()) Examine(pipeline, index);
  }
  // Notes that the connection watches no key.
  void NoteNoWatch() {
    if (watched_) EndWatch();
  }
  // Notes that all commands of the pipeline have been answered.
  void NoteEnd(const Pipeline& pipeline) {
    if (!waits_.empty()) EndWaits(pipeline);
    if (pipeline.route == Route::kWrite && pipeline.commands().size() > 1 && is_on())
      ExamineOrder(pipeline);
  }

 private:
  bool is_on() const {
    return service_.cluster != nullptr &&
           (!service_.is_sharded() || service_.shard_audit.dry_runs != 0);
  }
  void Examine(const Pipeline& pipeline, std::size_t index);
  // Counts the pipeline if a sharded cluster might have to commit it in several steps.
  void ExamineOrder(const Pipeline& pipeline) const;
  void EndWatch();
  void EndWaits(const Pipeline& pipeline);
  void Close(const ShardAudit::Kind& kind) const;

  Service& service_;
  const std::string_view client_;
  std::optional<Footprint> watched_;
  // These findings are open (see ShardAudit::Open).
  std::optional<ShardAudit::Kind> refused_watch_;
  std::set<std::pair<const Pipeline*, ShardAudit::Kind>> waits_;
};

}  // namespace beachdb::service
