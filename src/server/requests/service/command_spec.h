// The command table. For each command it gives the name, the thread that runs it, and the arguments
// that are keys. Key lookups, the COMMAND command and the ACL checks all use this table.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "protocol/request.h"

namespace beachdb::service {

using protocol::Arguments;
class Call;

// A command's route determines which thread runs it.
enum class Route : std::uint8_t {
  // The command runs on the connection's event loop thread (its reactor), or in a worker pool if it
  // must read from disk. If it follows a write in the same pipeline, it runs on the sequencer's
  // thread together with that write.
  kRead,
  // The command runs on the sequencer, the single thread that executes and commits all writes.
  kWrite,
  // The command reads many keys, and runs in a worker pool.
  kScan,
  // The command may take minutes. It runs in a separate pool and has no default deadline.
  kMaintenance,
  // The command carries a password, which a worker pool verifies first. The command then runs like
  // a kSession command.
  kPassword,
  // The command changes the state of its connection. It runs on the connection's event loop thread
  // after all earlier commands have been answered.
  kSession,
};
inline constexpr std::size_t kRoutes = 6;

// Returns whether commands of this route may share a pipeline with later commands, and may be
// queued in a transaction. A command of any other route ends its pipeline.
constexpr bool IsBatchable(Route route) { return route == Route::kRead || route == Route::kWrite; }
// Returns whether a command of route `next` may be appended to a pipeline whose route is
// `pipeline`. A read may join any such pipeline, but a write may only join a pipeline of writes.
// REQUIRES: IsBatchable(pipeline).
constexpr bool CanJoin(Route next, Route pipeline) {
  return next == Route::kRead || next == pipeline;
}
// Returns whether commands of this route may change the state of their session.
constexpr bool ChangesSession(Route route) {
  return route == Route::kPassword || route == Route::kSession;
}
// Returns whether commands of this route are first tried with a small work limit, and are undone
// and run again with a larger limit if they exceed it (see work.h). Commands of the other routes
// cannot be undone, so they get the larger limit at once.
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
  kReadOnly,
  kReadWrite,
  kScanNext,  // BEACH.NEXT
  kSelect,
  kSet,
  kStartsSave,  // BGSAVE and BGREWRITEAOF
  kUnwatch,
  kWatch,
};

enum CommandFlag : std::uint32_t {
  kNoFlags = 0,
  kBlind = 1,         // The command writes its keys without reading them.
  kAdmin = 2,         // Only admins may run the command.
  kReadsAllKeys = 4,  // The user needs read access to all keys.
  kOnlyReads = 8,     // The command runs on the sequencer, but does not write.
  kBeforeLogin = 16,
  kInMulti = 32,       // The command may be queued in a transaction, whatever its route.
  kSubscribed = 64,    // The command is allowed on a RESP2 connection that has subscriptions.
  kNotQueued = 128,    // Between MULTI and EXEC, the command runs at once instead of being queued.
  kKeepsSource = 256,  // The command writes, but needs only read access to its first key.
  // The command describes or changes the node that it is sent to. It needs no read barrier, so it
  // works without a quorum.
  kThisNode = 512,
  kCopiesData = 1024,      // The command copies the database, so it needs a read barrier.
  kWritesFirstKey = 2048,  // The command writes, but needs only read access to its later keys.
  // The command may read the bodies of collections, so it needs a snapshot outside the sequencer.
  kReadsBodies = 4096,
  // The user needs the right to run scripts. The keys need only read access, because each command
  // of a script is checked when it runs.
  kScripting = 8192,
  kNotInScripts = 16384,  // A script cannot call the command, although a transaction can.
  kPops = 32768,          // The command takes elements from a queue, and returns them.
  // Sessions refuse the command. It needs no user, so any node can forward it to the leader.
  kServerOnly = 65536,
  // The command only removes or moves elements, so it works on a full disk. kPops implies this.
  kRemoves = 1u << 17,
  kPushes = 1u << 18,   // The command adds elements to a list.
  kNoTouch = 1u << 19,  // The command does not count as a use of its keys (see key_uses.h).
  // A command of Route::kScan first runs on the event loop, and calls Call::RequireWorker if it has
  // no quick answer.
  kStartsOnEventLoop = 1u << 20,
};

// Says where a blocking command has its timeout.
enum class Timeout : std::uint8_t {
  kNone,           // The command never blocks.
  kFirstArgument,  // in seconds
  kLastArgument,   // in seconds
  kBlockOption,    // BLOCK milliseconds. Without that option, the command does not block.
  kUnlimited,      // The command has no keys, and waits between the steps of its own work.
};
// Parses the timeout of a blocking command, and returns it in milliseconds; 0 means no limit.
Result<std::uint64_t> ParseTimeoutSeconds(std::string_view text);

// Describes which arguments are keys. They are the arguments at first, first + step, and so on, up
// to and including last.
struct KeySpec {
  // Set `last` to kToTheEnd if the keys continue to the command's last argument.
  static constexpr int kToTheEnd = -1;
  // Set `last` to kCounted if the argument before the first key gives the number of keys.
  static constexpr int kCounted = -2;
  // Set `last` to kAllButLast if one more argument follows the keys.
  static constexpr int kAllButLast = -3;
  // Set `last` to kAfterStreams if the keys are the first half of the arguments after STREAMS.
  static constexpr int kAfterStreams = -4;
  int first = 0;  // the index of the first key; 0 if the command has no keys
  int last = 0;
  int step = 1;
  bool has_destination = false;  // If true, argument 1 is one more key, as in ZUNIONSTORE.
};

// The indexes of the key arguments of one request:
//
//   for (std::size_t i = keys.Front(); i != 0; i = keys.After(i)) use(args[i]);
struct KeyIndexes {
  std::size_t Front() const { return has_destination ? 1 : first < end ? first : 0; }
  std::size_t After(std::size_t i) const {
    const std::size_t next = i < first ? first : i + step;
    return next < end ? next : 0;
  }
  std::size_t count() const {
    return (has_destination ? 1 : 0) + (first < end ? (end - first + step - 1) / step : 0);
  }

  std::size_t first = 0;
  std::size_t end = 0;  // the index after the last key; at most `first` if the request is malformed
  std::size_t step = 1;
  bool has_destination = false;
};
inline constexpr KeySpec kNoKey, kOneKey{1, 1}, kTwoKeys{1, 2}, kAllKeys{1, KeySpec::kToTheEnd};

// Returns whether the number of arguments matches `arity`, as defined by CommandSpec::arity.
inline bool FitsArity(int arity, Arguments args) {
  return std::ssize(args) == arity || (arity < 0 && std::ssize(args) >= -arity);
}

struct CommandSpec {
  std::string_view name;  // in lower case
  int arity;              // the number of arguments including the name; -n means at least n
  Route route;
  KeySpec keys = kNoKey;
  // The handler, which writes the reply. If it returns an error, its writes and its partial reply
  // are discarded.
  Status (*run)(Call& call);
  unsigned flags = kNoFlags;
  Special special = Special::kNone;
  Timeout timeout = Timeout::kNone;
  const char* syntax = "";  // a copy of CommandDoc::syntax, for error messages
  // The table sets it for the reads and writes that the session need not treat specially.
  bool is_plain = false;
  bool has_subcommands = false;  // The table sets it too.

  bool is(Special command) const { return special == command; }
  bool has(CommandFlag flag) const { return (flags & flag) != 0; }
  bool writes() const { return route == Route::kWrite && !has(kOnlyReads); }
  // Returns whether the command reads the database outside the sequencer, and must therefore wait
  // for a read barrier.
  bool NeedsBarrier() const {
    return route == Route::kRead ? keys.first != 0
                                 : (route == Route::kScan && !has(kThisNode)) || has(kCopiesData);
  }
  Status CheckArity(Arguments args) const {
    return FitsArity(arity, args) ? OkStatus() : ArityError();
  }
  Status ArityError() const;
  KeyIndexes KeysOf(Arguments args) const {
    if (keys.last < 0) return MovableKeysOf(args);
    return {static_cast<std::size_t>(keys.first),
            keys.first == 0 ? 0 : std::min<std::size_t>(keys.last + 1, args.size()),
            static_cast<std::size_t>(keys.step)};
  }
  KeyIndexes MovableKeysOf(Arguments args) const;
  // Returns how many milliseconds the request may block, where 0 means no limit. Returns nullopt if
  // it never blocks, or if its timeout is invalid. Such a request runs on the sequencer, whatever
  // the route of its command.
  std::optional<std::uint64_t> WaitMs(Arguments args) const;
  // Returns whether the server should prefetch the values of the command's keys. Returns false for
  // a write that does not read the old value, such as a SET without conditions.
  bool LooksUp(Arguments args) const { return is(Special::kSet) ? SetLooksUp(args) : !has(kBlind); }
  static bool SetLooksUp(Arguments args);
};

// The set of commands that a server supports. Thread safety: a table is immutable, and therefore
// thread-safe.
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
  // Returns the slot of the command with this name, or the empty slot in which it belongs.
  std::size_t SlotOf(std::string_view name) const;

  std::vector<CommandSpec> commands_;
  // A hash table with linear probing, whose size is a power of two. Unlike a standard map, it needs
  // no lowercase copy of a name.
  std::vector<const CommandSpec*> by_name_;
};

}  // namespace beachdb::service
