// The table of commands: what each is called, where it runs, and which of its arguments are keys.
// The sequencer's lookups, COMMAND and the rights of users all go by it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "beachdb/result.h"
#include "protocol/request.h"

namespace beachdb::service {

using protocol::Arguments;
class Call;

// Where a command runs.
enum class Route : std::uint8_t {
  kRead,         // on the reactor; in a pool if it needs the device; behind a write, in its turn
  kWrite,        // in a turn of the sequencer
  kScan,         // over many keys: in a pool
  kMaintenance,  // for minutes, without a default deadline: in a pool of its own
  kPassword,     // first hashed in a pool, then as kSession
  kSession,      // on the reactor, when all before it is answered: it changes its connection
};
inline constexpr std::size_t kRoutes = 6;

// Returns whether commands of this route may share a pipeline with later commands, and may be
// queued in a transaction. A command of any other route ends its pipeline.
constexpr bool IsBatchable(Route route) { return route == Route::kRead || route == Route::kWrite; }
// Returns whether a command of route `next` may be appended to a pipeline of route `pipeline`.
// REQUIRES: IsBatchable(pipeline).
constexpr bool CanJoin(Route next, Route pipeline) {
  return next == Route::kRead || next == pipeline;
}
// Returns whether commands of this route may change the state of their session.
constexpr bool ChangesSession(Route route) {
  return route == Route::kPassword || route == Route::kSession;
}
// Returns whether commands of this route first run with the work budget of a short command
// (work.h). Commands of the other routes cannot be undone and run again with a larger budget.
constexpr bool StartsAsShortWork(Route route) {
  return IsBatchable(route) || route == Route::kScan;
}

// Identifies the commands that the service layer itself must recognize.
enum class Special : std::uint8_t {
  kNone,
  kAuth,
  kDiscard,
  kExec,
  kMulti,
  kPing,
  kScanNext,  // BEACH.NEXT
  kSelect,
  kSet,
  kUnwatch,
  kWatch,
};

enum CommandFlag : std::uint16_t {
  kNoFlags = 0,
  kBlind = 1,         // looks no key up
  kAdmin = 2,         // for admins alone
  kReadsAllKeys = 4,  // for who may read every key
  kOnlyReads = 8,     // although it goes to the sequencer
  kBeforeLogin = 16,
  kInMulti = 32,       // may be part of a transaction, whatever its route
  kSubscribed = 64,    // may be sent by a subscriber in RESP2
  kNotQueued = 128,    // acts at once between MULTI and EXEC
  kKeepsSource = 256,  // writes, but not to its first key
};

// Arguments first, first + step, ... up to last.
struct KeySpec {
  static constexpr int kToTheEnd = -1;
  static constexpr int kCounted = -2;  // the argument before the first says how many there are
  int first = 0;                       // 0: none
  int last = 0;
  int step = 1;
};
inline constexpr KeySpec kNoKey, kOneKey{1, 1}, kTwoKeys{1, 2}, kAllKeys{1, KeySpec::kToTheEnd};

struct CommandSpec {
  std::string_view name;  // in lower case
  int arity;              // arguments, the name among them; -n: n or more
  Route route;
  KeySpec keys;
  // Writes the reply. After an error nothing that it has written counts, to keys or as a reply.
  Status (*run)(Call& call);
  const char* syntax;  // of its arguments, for COMMAND DOCS
  unsigned flags = kNoFlags;
  Special special = Special::kNone;

  bool is(Special command) const { return special == command; }
  bool has(CommandFlag flag) const { return (flags & flag) != 0; }
  bool writes() const { return route == Route::kWrite && !has(kOnlyReads); }
  Status CheckArity(Arguments args) const;
  // Behind the last argument that is a key.
  std::size_t KeysEnd(Arguments args) const;
  // Whether it is worth looking its keys up before it runs.
  bool LooksUp(Arguments args) const;
};

// Returns whether the number of arguments fits an arity as CommandSpec defines it.
bool FitsArity(int arity, Arguments args);

// The commands that a server knows. Thread safety: a table is immutable.
class CommandTable {
 public:
  explicit CommandTable(std::vector<CommandSpec> commands);
  CommandTable(const CommandTable&) = delete;
  CommandTable& operator=(const CommandTable&) = delete;

  std::span<const CommandSpec> all() const { return commands_; }
  // Returns the position of a command of this table in all().
  std::size_t IndexOf(const CommandSpec& spec) const {
    return static_cast<std::size_t>(&spec - commands_.data());
  }
  // Returns the command with this name, ignoring case, or nullptr if there is none.
  const CommandSpec* Find(std::string_view name) const;

 private:
  const std::vector<CommandSpec> commands_;
  std::unordered_map<std::string_view, const CommandSpec*> by_name_;
};

}  // namespace beachdb::service
