// Turns a command of Redis's replication stream into the command that beachd must run.
//
// Each expiry time becomes absolute and held (see types/transfer/follow_state.h). Conditions are
// dropped, because Redis replicates a conditional write only if it took effect. Forms that only a
// replica must accept become ordinary commands.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "protocol/request.h"

namespace beachdb::rdb_keys {

class CommandRewriter {
 public:
  // Returns the words to run, or no words if the command changes nothing that BeachDB copies. They
  // point into `command` and this object. Redis 6 and older replicate relative TTLs, which count
  // from `now_ms`. Returns kNotSupported with the reason if BeachDB cannot reproduce the command.
  Result<protocol::Arguments> Rewrite(protocol::Arguments command, std::uint64_t now_ms);

 private:
  // Appends the held expiry time for the `number` of a SET option such as "ex" or "pxat".
  Status AddExpiry(std::string_view option, std::string_view number);
  // Appends the TTL option among the options of SET or MSETEX, and drops the others.
  Status AddTtlOption(protocol::Arguments options);
  Status RewriteRestore(protocol::Arguments command);
  void RewriteDropIndex(protocol::Arguments command);
  void RewriteStreamTrim(protocol::Arguments command);

  std::uint64_t now_ms_ = 0;
  std::vector<std::string_view> words_;
  std::string expiry_;
};

}  // namespace beachdb::rdb_keys
