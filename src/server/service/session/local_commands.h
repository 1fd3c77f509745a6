// The commands of a transaction that concern the connection's own node, such as CLUSTER MYID and
// CLIENT SETNAME. A cluster's leader runs the transaction, and would answer them for itself.
//
// The connection's node therefore runs them when it receives EXEC, and puts their replies into the
// transaction in their place. A change to the connection must wait until the transaction has
// committed. Such a command is replaced with a SELECT of the current database, which also replies
// OK, and whose commit the leader reports in Pipeline::outcome.selected.
//
// Thread safety: only the thread that owns the session may call these functions.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "beachdb/result.h"
#include "service/pipeline.h"
#include "service/service.h"

namespace beachdb::service {

class Session;

enum class Locality : std::uint8_t {
  kNone,               // The command runs on the leader.
  kReadsNode,          // It describes the node or the connection.
  kChangesConnection,  // It changes only its own connection, and replies OK.
  kChangesNode,        // It changes the node or other connections. A transaction cannot contain it.
};
// REQUIRES: the command is allowed in a transaction on a standalone server.
Locality LocalityOf(const CommandSpec& spec, Arguments args);

// The changes that a transaction makes to its connection if it commits.
struct ConnectionChanges {
  // Copies the name, the library and the flags of `labels` to the connection's ClientInfo.
  void ApplyLabels(Clients& clients) const;

  ClientInfo labels;
  std::optional<bool> stale_reads = {};  // the mode that READONLY or READWRITE has chosen
};

// Copies the commands of `queued` to `rewritten`, and replaces the local ones as described above.
// Returns the changes to the connection, which are not applied yet. Returns an error if the replies
// exceed max-request-size or the memory budget.
Result<std::unique_ptr<ConnectionChanges>> AnswerLocalCommands(Shard& shard, Session& session,
                                                               const Login& login,
                                                               const Pipeline& queued,
                                                               Pipeline& rewritten);

}  // namespace beachdb::service
