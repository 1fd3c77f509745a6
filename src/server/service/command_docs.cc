#include "service/command_docs.h"

#include <algorithm>
#include <iterator>

#include "protocol/words.h"

namespace beachdb::service {
namespace {

constexpr unsigned kFastRead = kDocReads | kDocFast, kFastWrite = kDocWrites | kDocFast;
// These strings are the flags that COMMAND INFO reports for a command's keys, as Redis defines
// them. RO means read-only, RW read-write, OW overwrite and RM remove. The lower-case words say
// what the command does with the value.
constexpr std::string_view kReadsValue = "RO access", kInspectsKey = "RO",
                           kReplacesValue = "OW update", kCreatesKey = "OW insert",
                           kEditsValue = "RW update", kExchangesValue = "RW access update",
                           kTakesValue = "RW access delete", kRemovesKey = "RM delete";

// clang-format off
constexpr CommandDoc kCommandDocs[] = {
    {"get", "string", kFastRead, "Returns the value of a key.", kReadsValue},
    {"mget", "string", kFastRead, "Returns the values of several keys from one snapshot.", kReadsValue},
    {"set", "string", kDocWrites, "Stores a value, optionally with a condition or a TTL.", kExchangesValue},
    {"setnx", "string", kFastWrite, "Stores a value if the key is absent.", kCreatesKey},
    {"setex", "string", kDocWrites, "Stores a value with a TTL in seconds.", kReplacesValue},
    {"psetex", "string", kDocWrites, "Stores a value with a TTL in milliseconds.", kReplacesValue},
    {"getset", "string", kFastWrite, "Stores a value and returns the old one.", kExchangesValue},
    {"getdel", "string", kFastWrite, "Deletes a key and returns its value.", kTakesValue},
    {"getex", "string", kFastWrite, "Returns a value and changes its TTL.", kExchangesValue},
    {"mset", "string", kDocWrites, "Stores several values atomically.", kReplacesValue},
    {"msetnx", "string", kDocWrites, "Stores several values if all of their keys are absent.", kCreatesKey},
    {"msetex", "string", kDocWrites, "Stores several values with one condition and one TTL.", kReplacesValue},
    {"delex", "string", kFastWrite, "Deletes a key, optionally depending on its value.", "RW delete"},
    {"delifeq", "string", kFastWrite, "Deletes a key if it has the given value.", kTakesValue},
    {"incr", "string", kFastWrite, "Adds 1 to an integer.", kExchangesValue},
    {"decr", "string", kFastWrite, "Subtracts 1 from an integer.", kExchangesValue},
    {"incrby", "string", kFastWrite, "Adds a number to an integer.", kExchangesValue},
    {"decrby", "string", kFastWrite, "Subtracts a number from an integer.", kExchangesValue},
    {"incrbyfloat", "string", kFastWrite, "Adds a number to a floating-point value.", kExchangesValue},
    {"strlen", "string", kFastRead, "Returns the size of a value in bytes.", kInspectsKey},
    {"append", "string", kFastWrite, "Adds bytes to the end of a value.", "RW insert"},
    {"getrange", "string", kDocReads, "Returns a range of the bytes of a value.", kReadsValue},
    {"substr", "string", kDocReads, "Is an alias of GETRANGE.", kReadsValue},
    {"setrange", "string", kDocWrites, "Overwrites the bytes of a value, starting at an offset.", kEditsValue},
    {"getbit", "bitmap", kFastRead, "Returns one bit of a value.", kReadsValue},
    {"setbit", "bitmap", kDocWrites, "Changes one bit of a value and returns the old bit.", kExchangesValue},
    {"bitcount", "bitmap", kDocReads, "Returns how many bits of a value are 1.", kReadsValue},

    {"del", "generic", kDocWrites, "Deletes keys and returns how many existed.", kRemovesKey},
    {"unlink", "generic", kFastWrite, "Is an alias of DEL.", kRemovesKey},
    {"exists", "generic", kFastRead, "Returns how many of the keys exist.", kInspectsKey},
    {"touch", "generic", kFastRead, "Is an alias of EXISTS.", kInspectsKey},
    {"type", "generic", kFastRead, "Returns 'string', or 'none' if the key is absent.", kInspectsKey},
    {"rename", "generic", kDocWrites, "Moves a value and its TTL to another key.", kTakesValue, kReplacesValue},
    {"renamenx", "generic", kFastWrite, "Moves a value and its TTL to a key that is absent.", kTakesValue, kCreatesKey},
    {"copy", "generic", kDocWrites, "Copies a value and its TTL to another key or database.", kReadsValue, kReplacesValue},
    {"move", "generic", kFastWrite, "Moves a key to a database in which it is absent.", kExchangesValue},
    {"dump", "generic", kDocReads, "Returns a value in the format that RESTORE reads.", kReadsValue},
    {"restore", "generic", kDocWrites | kDocDangerous, "Stores a value from the output of DUMP.", kReplacesValue},
    {"object", "generic", 0, "Describes the value of a key."},
    {"expire", "generic", kFastWrite, "Sets a TTL in seconds.", kEditsValue},
    {"pexpire", "generic", kFastWrite, "Sets a TTL in milliseconds.", kEditsValue},
    {"expireat", "generic", kFastWrite, "Makes a key expire at a Unix time in seconds.", kEditsValue},
    {"pexpireat", "generic", kFastWrite, "Makes a key expire at a Unix time in milliseconds.", kEditsValue},
    {"ttl", "generic", kFastRead, "Returns the seconds until a key expires.", kReadsValue},
    {"pttl", "generic", kFastRead, "Returns the milliseconds until a key expires.", kReadsValue},
    {"expiretime", "generic", kFastRead, "Returns when a key expires, in Unix seconds.", kReadsValue},
    {"pexpiretime", "generic", kFastRead, "Returns when a key expires, in Unix milliseconds.", kReadsValue},
    {"persist", "generic", kFastWrite, "Removes the TTL of a key.", kEditsValue},
    {"keys", "generic", kDocReads | kDocDangerous, "Lists the keys that match a pattern, in order."},
    {"scan", "generic", kDocReads, "Lists keys in order, one page at a time."},
    {"randomkey", "generic", kDocReads, "Picks one of the keys at random."},
    {"dbsize", "generic", kFastRead, "Counts the keys of the database, or estimates their number."},
    {"flushdb", "generic", kDocWrites | kDocDangerous, "Deletes every key of the selected database."},
    {"flushall", "generic", kDocWrites | kDocDangerous, "Deletes every key of every database."},

    {"multi", "transactions", kDocFast, "Starts a transaction, whose commands are queued until EXEC."},
    {"exec", "transactions", 0, "Runs the queued commands atomically."},
    {"discard", "transactions", kDocFast, "Drops the queued commands."},
    {"watch", "transactions", kDocFast, "Makes the next EXEC fail if one of the keys changes.", kInspectsKey},
    {"unwatch", "transactions", kDocFast, "Stops watching all keys."},

    {"subscribe", "pubsub", kDocPubsub, "Subscribes to channels."},
    {"psubscribe", "pubsub", kDocPubsub, "Subscribes to the channels that match patterns."},
    {"unsubscribe", "pubsub", kDocPubsub, "Unsubscribes from channels."},
    {"punsubscribe", "pubsub", kDocPubsub, "Unsubscribes from patterns."},
    {"publish", "pubsub", kDocPubsub | kDocFast, "Sends a message to a channel after the preceding writes are durable."},
    {"pubsub", "pubsub", 0, "Describes the current subscriptions."},

    {"ping", "connection", kDocFast, "Returns PONG, or its argument."},
    {"echo", "connection", kDocFast, "Returns its argument."},
    {"auth", "connection", kDocFast, "Authenticates the connection with a password."},
    {"hello", "connection", kDocFast, "Chooses RESP2 or RESP3, and optionally authenticates the connection."},
    {"select", "connection", kDocFast, "Chooses one of the 16 databases."},
    {"quit", "connection", kDocFast, "Closes the connection after its replies are sent."},
    {"reset", "connection", kDocFast, "Resets the connection to its initial state."},
    {"client", "connection", 0, "Describes, names and closes connections."},
    {"readonly", "connection", kDocFast, "Has no effect, because the server is not a replica."},
    {"readwrite", "connection", kDocFast, "Has no effect, because the server is not a replica."},
    {"wait", "connection", 0, "Returns at once how many other nodes have the acknowledged writes on disk."},
    {"waitaof", "connection", 0, "Makes all buffered writes durable."},
    {"asking", "connection", kDocFast, "Has no effect, because no node redirects clients. It needs redis-cluster-mode."},
    {"command", "connection", 0, "Describes the commands of the server."},

    {"info", "server", kDocDangerous, "Returns the state and the statistics of the server."},
    {"config", "server", 0, "Reads and changes options."},
    {"memory", "server", 0, "Reports memory usage."},
    {"slowlog", "server", 0, "Reports the requests that took longer than slow-request."},
    {"latency", "server", 0, "Explains the requests that took longer than slow-request."},
    {"time", "server", kDocFast, "Returns the server's Unix time in seconds and microseconds."},
    {"save", "server", 0, "Makes all buffered writes durable."},
    {"bgsave", "server", 0, "Makes all buffered writes durable, as SAVE does."},
    {"lastsave", "server", kDocFast, "Returns the Unix time of the latest SAVE, or of the start."},
    {"role", "server", kDocFast, "Reports that the server is a master without replicas."},
    {"function", "server", 0, "Reports that the server has no functions."},
    {"cluster", "server", 0, "Describes the cluster to clients of Redis Cluster. It needs redis-cluster-mode."},
    {"shutdown", "server", 0, "Makes all writes durable and stops the server."},

    {"beach.range", "beach", kDocReads, "Returns the keys and values of a range from one snapshot."},
    {"beach.count", "beach", kDocReads, "Counts the keys of a range exactly."},
    {"beach.delrange", "beach", kDocWrites | kDocDangerous, "Deletes a range of keys with one write."},
    {"beach.open", "beach", kDocReads, "Opens a scan of a range on a snapshot."},
    {"beach.next", "beach", kDocReads, "Returns the next page of an open scan."},
    {"beach.close", "beach", kDocFast, "Closes an open scan."},
    {"beach.write", "beach", kDocWrites, "Applies a batch if its preconditions hold."},
    {"beach.durability", "beach", kDocFast, "Reads or sets whether this connection's writes wait for a sync. In a cluster, BUFFERED behaves like SYNC."},
    {"beach.deadline", "beach", kDocFast, "Sets the timeout of this connection's requests."},
    {"beach.explain", "beach", kDocReads, "Traces a read through the engine."},
    {"beach.history", "beach", kDocReads, "Lists the stored versions of a key.", kReadsValue},
    {"beach.stats", "beach", 0, "Returns the statistics of the engine."},
    {"beach.files", "beach", 0, "Lists or reads the files of the database."},
    {"beach.flush", "beach", 0, "Flushes the memtable to a table file."},
    {"beach.compact", "beach", 0, "Compacts a range of keys, or all of them."},
    {"beach.checkpoint", "beach", 0, "Makes a consistent copy of the database in a directory."},
    {"beach.backup", "beach", 0, "Adds a backup to a repository."},
    {"beach.verify", "beach", 0, "Checks the files of the database for corruption."},
    {"beach.cluster", "beach", 0, "Reports the state of the cluster and changes its members."},
};

constexpr const char* kHelpSummary = "Lists the subcommands.";
// The table of all subcommands. The rows of one command must be adjacent, because SubcommandsOf
// returns them as one span.
constexpr SubcommandDoc kSubcommandDocs[] = {
    {"beach.cluster", "status", -2, kDocAdmin, "[JSON]", "Lists the members, and explains each problem and its remedy."},
    {"beach.cluster", "add", 3, kDocAdmin, "address", "Invites the waiting node that has this peer address."},
    {"beach.cluster", "remove", -3, kDocAdmin, "member [FORCE]", "Removes a member. FORCE does so even if that endangers the quorum."},
    {"beach.cluster", "replace", 3, kDocAdmin, "member", "Waits until a new node has become a voter, and then removes a dead member."},
    {"beach.cluster", "transfer", -2, kDocAdmin, "[member]", "Transfers leadership to a member, or to the best other voter."},
    {"beach.cluster", "compare", 2, kDocAdmin, "", "Compares the data of all members."},
    {"beach.cluster", "help", 2, kDocAdmin, "", kHelpSummary},
    {"client", "id", 2, 0, "", "Returns the ID of this connection."},
    {"client", "info", 2, 0, "", "Describes this connection."},
    {"client", "getname", 2, 0, "", "Returns the name of this connection."},
    {"client", "setname", 3, 0, "name", "Names this connection."},
    {"client", "setinfo", 4, 0, "LIB-NAME|LIB-VER value", "Records the client's library or its version."},
    {"client", "list", -2, kDocAdmin, "[TYPE type] [ID id [id ...]] [ADDR address] [LADDR address] [USER user] [MAXAGE seconds] [SKIPME YES|NO]", "Describes the connections that match all filters."},
    {"client", "kill", -3, kDocAdmin, "address|[TYPE type] [ID id [id ...]] [ADDR address] [LADDR address] [USER user] [MAXAGE seconds] [SKIPME YES|NO]", "Closes the connections that match all filters."},
    {"client", "no-evict", 3, 0, "ON|OFF", "Only sets a flag, because the server evicts no clients."},
    {"client", "no-touch", 3, 0, "ON|OFF", "Only sets a flag, because the server keeps no access times."},
    {"client", "capa", -3, 0, "capability [capability ...]", "Has no effect, because the server redirects no clients."},
    {"client", "maint_notifications", -3, 0, "ON|OFF [option value ...]", "Has no effect, because the server sends no such notifications."},
    {"client", "unpause", 2, kDocAdmin, "", "Has no effect, because clients cannot be paused."},
    {"client", "getredir", 2, 0, "", "Returns -1, because there is no client-side caching."},
    {"client", "trackinginfo", 2, 0, "", "Reports that client-side caching is off."},
    {"client", "help", 2, 0, "", kHelpSummary},
    {"cluster", "slots", 2, 0, "", "Returns one range with all slots, the leader as its master, and the other live members."},
    {"cluster", "shards", 2, 0, "", "Returns one shard with all slots and the live members."},
    {"cluster", "nodes", 2, 0, "", "Lists the live members as text."},
    {"cluster", "info", 2, 0, "", "Reports the state ok if this node knows a leader, and fail otherwise."},
    {"cluster", "myid", 2, 0, "", "Returns the ID of this node, padded with zeros to 40 characters."},
    {"cluster", "keyslot", 3, 0, "key", "Returns the slot that Redis Cluster assigns to a key."},
    {"cluster", "help", 2, 0, "", kHelpSummary},
    {"command", "count", 2, 0, "", "Returns the number of commands."},
    {"command", "list", -2, 0, "[FILTERBY MODULE name|ACLCAT category|PATTERN pattern]", "Lists the names of commands and subcommands."},
    {"command", "info", -2, 0, "[name ...]", "Returns the arity, flags and key positions of commands."},
    {"command", "docs", -2, 0, "[name ...]", "Returns the summary and syntax of commands."},
    {"command", "getkeys", -3, 0, "command [argument ...]", "Returns the arguments that are keys."},
    {"command", "getkeysandflags", -3, 0, "command [argument ...]", "Returns the arguments that are keys, and how each is used."},
    {"command", "help", 2, 0, "", kHelpSummary},
    {"config", "get", -3, 0, "pattern [pattern ...]", "Returns the options that match a pattern."},
    {"config", "set", -4, kDocAdmin, "option value [option value ...]", "Changes options atomically."},
    {"config", "resetstat", 2, kDocAdmin, "", "Resets the counters of INFO to zero."},
    {"config", "help", 2, 0, "", kHelpSummary},
    {"function", "list", -2, 0, "[LIBRARYNAME pattern] [WITHCODE]", "Returns an empty list."},
    {"function", "flush", -2, 0, "[ASYNC|SYNC]", "Has no effect."},
    {"function", "stats", 2, 0, "", "Reports that there is no script engine."},
    {"function", "help", 2, 0, "", kHelpSummary},
    {"latency", "doctor", 2, kDocAdmin, "", "Explains where the latest slow requests spent their time."},
    {"latency", "latest", 2, kDocAdmin, "", "Returns the latest and the longest time in the slow log."},
    {"latency", "history", 3, kDocAdmin, "event", "Returns the times in the slow log, for the event 'command'."},
    {"latency", "reset", -2, kDocAdmin, "[event ...]", "Empties the slow log."},
    {"latency", "help", 2, kDocAdmin, "", kHelpSummary},
    {"memory", "usage", -3, kDocReads, "key [SAMPLES count]", "Returns the size of a key and its value in bytes.", kInspectsKey},
    {"memory", "stats", 2, 0, "", "Returns the memory usage of the engine and of clients."},
    {"memory", "doctor", 2, 0, "", "Compares the memory usage of clients with client-memory."},
    {"memory", "help", 2, 0, "", kHelpSummary},
    {"object", "encoding", 3, kDocReads, "key", "Classifies a value as int, embstr or raw.", kInspectsKey},
    {"object", "refcount", 3, kDocReads, "key", "Returns 1, because keys do not share values.", kInspectsKey},
    {"object", "help", 2, 0, "", kHelpSummary},
    {"pubsub", "channels", -2, kDocPubsub, "[pattern]", "Lists the channels that have subscribers."},
    {"pubsub", "numsub", -2, kDocPubsub, "[channel ...]", "Counts the subscribers of each channel."},
    {"pubsub", "help", 2, 0, "", kHelpSummary},
    {"pubsub", "numpat", 2, kDocPubsub, "", "Counts the patterns that have subscribers."},
    {"slowlog", "get", -2, kDocAdmin, "[count]", "Returns the latest entries: 10 by default, all for -1."},
    {"slowlog", "len", 2, kDocAdmin, "", "Returns the number of entries."},
    {"slowlog", "reset", 2, kDocAdmin, "", "Empties the slow log."},
    {"slowlog", "help", 2, kDocAdmin, "", kHelpSummary},
};
// clang-format on

}  // namespace

const CommandDoc* FindCommandDoc(std::string_view name) {
  const auto* found = std::find_if(std::begin(kCommandDocs), std::end(kCommandDocs),
                                   [name](const CommandDoc& doc) { return doc.name == name; });
  return found == std::end(kCommandDocs) ? nullptr : found;
}

std::span<const SubcommandDoc> AllSubcommands() { return kSubcommandDocs; }

std::span<const SubcommandDoc> SubcommandsOf(const CommandSpec& spec) {
  const auto belongs = [&spec](const SubcommandDoc& doc) { return doc.command == spec.name; };
  const auto* first = std::find_if(std::begin(kSubcommandDocs), std::end(kSubcommandDocs), belongs);
  return {first, std::find_if_not(first, std::end(kSubcommandDocs), belongs)};
}

const SubcommandDoc* FindSubcommand(const CommandSpec& spec, std::string_view name) {
  for (const SubcommandDoc& doc : SubcommandsOf(spec)) {
    if (protocol::Is(name, doc.name)) return &doc;
  }
  return nullptr;
}

}  // namespace beachdb::service
