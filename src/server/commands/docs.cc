// Describes the commands of this folder, and those in clients/, keys/ and strings/. Each other
// subfolder describes its own.
#include "commands/table.h"

namespace beachdb::service {

std::span<const CommandDoc> BasicDocs() {
  constexpr const char* kConstant = "O(1)";
  constexpr const char* kOneValue = "O(b) for a value of b bytes";
  constexpr const char* kPartOfValue =
      "O(c) for c new bytes; the first change of a whole value of b bytes is O(b)";
  constexpr const char* kAllValues = "O(b) for b bytes in all keys and values";
  constexpr const char* kPerKey = "O(k) for k keys";
  constexpr const char* kRewrite =
      "O(b) for a string of b bytes, and O(1) for a collection or a string in chunks";
  constexpr const char* kRangeDelete = "O(1); the space is reclaimed in the background";
  constexpr const char* kOneSync = "One sync of the log";
  // clang-format off
static constexpr CommandDoc kDocs[] = {
    {"get", "string", kFastRead, "Returns the value of a key.", kReadsValue, {}, kOneValue},
    {"mget", "string", kFastRead, "Returns the values of several keys from one snapshot.", kReadsValue, {}, kAllValues},
    {"set", "string", kDocWrites, "Stores a value, optionally with a condition or a TTL.", kExchangesValue, {}, kOneValue},
    {"setnx", "string", kFastWrite, "Stores a value if the key is absent.", kCreatesKey, {}, kOneValue},
    {"setex", "string", kDocWrites, "Stores a value with a TTL in seconds.", kReplacesValue, {}, kOneValue},
    {"psetex", "string", kDocWrites, "Stores a value with a TTL in milliseconds.", kReplacesValue, {}, kOneValue},
    {"getset", "string", kFastWrite, "Stores a value and returns the old one.", kExchangesValue, {}, kOneValue},
    {"getdel", "string", kFastWrite, "Deletes a key and returns its value.", kTakesValue, {}, kOneValue},
    {"getex", "string", kFastWrite, "Returns a value and changes its TTL.", kExchangesValue, {}, kOneValue},
    {"mset", "string", kDocWrites, "Stores several values atomically.", kReplacesValue, {}, kAllValues},
    {"msetnx", "string", kDocWrites, "Stores several values if all of their keys are absent.", kCreatesKey, {}, kAllValues},
    {"msetex", "string", kDocWrites, "Stores several values with one condition and one TTL.", kReplacesValue, {}, kAllValues},
    {"delex", "string", kFastWrite, "Deletes a key, optionally depending on its value.", "RW delete", {}, kOneValue},
    {"delifeq", "string", kFastWrite, "Deletes a key if it has the given value.", kTakesValue, {}, kOneValue},
    {"incr", "string", kFastWrite, "Adds 1 to an integer.", kExchangesValue, {}, kConstant},
    {"decr", "string", kFastWrite, "Subtracts 1 from an integer.", kExchangesValue, {}, kConstant},
    {"incrby", "string", kFastWrite, "Adds a number to an integer.", kExchangesValue, {}, kConstant},
    {"decrby", "string", kFastWrite, "Subtracts a number from an integer.", kExchangesValue, {}, kConstant},
    {"incrbyfloat", "string", kFastWrite, "Adds a number to a floating-point value.", kExchangesValue, {}, kConstant},
    {"strlen", "string", kFastRead, "Returns the size of a value in bytes.", kInspectsKey, {}, kConstant},
    {"append", "string", kFastWrite, "Adds bytes to the end of a value.", "RW insert", {}, kPartOfValue},
    {"getrange", "string", kDocReads, "Returns a range of the bytes of a value.", kReadsValue, {}, "O(r) for a range of r bytes"},
    {"substr", "string", kDocReads, "Is an alias of GETRANGE.", kReadsValue, {}, "O(r) for a range of r bytes"},
    {"setrange", "string", kDocWrites, "Overwrites the bytes of a value, starting at an offset.", kEditsValue, {}, kPartOfValue},

    {"del", "generic", kDocWrites, "Deletes keys and returns how many existed.", kRemovesKey, {}, "O(k) for k keys, whatever the size of a collection"},
    {"unlink", "generic", kFastWrite, "Is an alias of DEL.", kRemovesKey, {}, "O(k) for k keys, whatever the size of a collection"},
    {"exists", "generic", kFastRead, "Returns how many of the keys exist.", kInspectsKey, {}, kPerKey},
    {"touch", "generic", kFastRead, "Is an alias of EXISTS.", kInspectsKey, {}, kPerKey},
    {"type", "generic", kFastRead, "Returns string, hash, list, set, zset or stream, or none if the key is absent.", kInspectsKey, {}, kConstant},
    {"rename", "generic", kDocWrites, "Moves a value and its TTL to another key.", kTakesValue, kReplacesValue, kRewrite},
    {"renamenx", "generic", kFastWrite, "Moves a value and its TTL to a key that is absent.", kTakesValue, kCreatesKey, kRewrite},
    {"copy", "generic", kDocWrites, "Copies a value and its TTL to another key or database.", kReadsValue, kReplacesValue, "O(b) for b bytes in the value or the collection"},
    {"move", "generic", kFastWrite, "Moves a key to a database in which it is absent.", kExchangesValue, {}, kRewrite},
    {"dump", "generic", kDocReads, "Returns a value in the format that RESTORE reads.", kReadsValue, {}, "O(b) for b bytes in the value or the collection"},
    {"restore", "generic", kDocWrites | kDocDangerous, "Stores a value from the output of DUMP.", kReplacesValue, {}, "O(b) for a string of b bytes, and O(n log n) for a collection of n elements"},
    {"object", "generic", 0, "Describes the value of a key.", {}, {}, kConstant},
    {"expire", "generic", kFastWrite, "Sets a TTL in seconds.", kEditsValue, {}, kRewrite},
    {"pexpire", "generic", kFastWrite, "Sets a TTL in milliseconds.", kEditsValue, {}, kRewrite},
    {"expireat", "generic", kFastWrite, "Makes a key expire at a Unix time in seconds.", kEditsValue, {}, kRewrite},
    {"pexpireat", "generic", kFastWrite, "Makes a key expire at a Unix time in milliseconds.", kEditsValue, {}, kRewrite},
    {"ttl", "generic", kFastRead, "Returns the seconds until a key expires.", kReadsValue, {}, kConstant},
    {"pttl", "generic", kFastRead, "Returns the milliseconds until a key expires.", kReadsValue, {}, kConstant},
    {"expiretime", "generic", kFastRead, "Returns when a key expires, in Unix seconds.", kReadsValue, {}, kConstant},
    {"pexpiretime", "generic", kFastRead, "Returns when a key expires, in Unix milliseconds.", kReadsValue, {}, kConstant},
    {"persist", "generic", kFastWrite, "Removes the TTL of a key.", kEditsValue, {}, kRewrite},
    {"keys", "generic", kDocReads | kDocDangerous, "Lists the keys that match a pattern, in order.", {}, {}, "O(n) for n keys that start with the pattern's literal prefix"},
    {"scan", "generic", kDocReads, "Lists keys in order, one page at a time.", {}, {}, "O(count)"},
    {"randomkey", "generic", kDocReads, "Picks one of the keys at random.", {}, {}, "Up to 256 seeks for each branching point of the key's prefix"},
    {"dbsize", "generic", kFastRead, "Counts the keys of the database, or estimates their number.", {}, {}, "O(n) for n keys, up to a million"},
    {"flushdb", "generic", kDocWrites | kDocDangerous, "Deletes every key of the selected database.", {}, {}, kRangeDelete},
    {"flushall", "generic", kDocWrites | kDocDangerous, "Deletes every key of every database.", {}, {}, kRangeDelete},

    {"multi", "transactions", kDocFast, "Starts a transaction, whose commands are queued until EXEC.", {}, {}, kConstant},
    {"exec", "transactions", 0, "Runs the queued commands atomically.", {}, {}, "The sum of the queued commands"},
    {"discard", "transactions", kDocFast, "Drops the queued commands.", {}, {}, "O(k) for k watched keys"},
    {"watch", "transactions", kDocFast, "Makes the next EXEC fail if one of the keys changes.", kInspectsKey, {}, kPerKey},
    {"unwatch", "transactions", kDocFast, "Stops watching all keys.", {}, {}, "O(k) for k watched keys"},

    {"subscribe", "pubsub", kDocPubsub, "Subscribes to channels.", {}, {}, "O(m) for m channels or patterns"},
    {"psubscribe", "pubsub", kDocPubsub, "Subscribes to the channels that match patterns.", {}, {}, "O(m) for m channels or patterns"},
    {"unsubscribe", "pubsub", kDocPubsub, "Unsubscribes from channels.", {}, {}, "O(m) for m channels or patterns"},
    {"punsubscribe", "pubsub", kDocPubsub, "Unsubscribes from patterns.", {}, {}, "O(m) for m channels or patterns"},
    {"publish", "pubsub", kDocPubsub | kDocFast, "Sends a message to a channel after the preceding writes are durable.", {}, {}, "O(s + p) for s subscribers and p subscribed patterns"},
    {"ssubscribe", "pubsub", kDocPubsub, "Subscribes to shard channels.", {}, {}, "O(c) for c channels"},
    {"sunsubscribe", "pubsub", kDocPubsub, "Unsubscribes from shard channels.", {}, {}, "O(c) for c channels"},
    {"spublish", "pubsub", kDocPubsub | kDocFast, "Sends a message to a shard channel after the preceding writes are durable.", {}, {}, "O(s) for s subscribers"},
    {"pubsub", "pubsub", 0, "Describes the current subscriptions.", {}, {}, "O(n) for n channels"},

    {"ping", "connection", kDocFast, "Returns PONG, or its argument.", {}, {}, kConstant},
    {"echo", "connection", kDocFast, "Returns its argument.", {}, {}, kConstant},
    {"auth", "connection", kDocFast, "Authenticates the connection with a password.", {}, {}, "O(1), and one slow hash for a password"},
    {"hello", "connection", kDocFast, "Chooses RESP2 or RESP3, and optionally authenticates the connection.", {}, {}, "O(1), and one slow hash for a password"},
    {"select", "connection", kDocFast, "Chooses one of the 16 databases.", {}, {}, kConstant},
    {"quit", "connection", kDocFast, "Closes the connection after its replies are sent.", {}, {}, kConstant},
    {"reset", "connection", kDocFast, "Resets the connection to its initial state.", {}, {}, "O(n) for n subscriptions and watched keys"},
    {"acl", "server", 0, "Describes the users and their refused commands. Only the users file can change a user.", {}, {}, kConstant},
    {"monitor", "server", kDocDangerous, "Streams the commands that this node receives.", {}, {}, "O(b) for each later command of b bytes"},
    {"replconf", "server", kDocDangerous, "Prepares the connection for SYNC.", {}, {}, kConstant},
    {"sync", "server", kDocDangerous, "Sends a snapshot of all databases as an RDB file, for redis-cli --rdb.", {}, {}, kAllValues},
    {"psync", "server", kDocDangerous, "Always fails, because the server cannot have a Redis replica.", {}, {}, kConstant},
    {"client", "connection", 0, "Describes, configures, pauses and closes connections.", {}, {}, "O(1), or O(n) to list or close n connections"},
    {"readonly", "connection", kDocFast, "Lets a node of a cluster answer reads from its own copy, which may be stale. It has no effect on a standalone server.", {}, {}, kConstant},
    {"readwrite", "connection", kDocFast, "Ends the effect of READONLY.", {}, {}, kConstant},
    {"wait", "connection", 0, "Returns at once how many other nodes have the acknowledged writes on disk.", {}, {}, kConstant},
    {"waitaof", "connection", 0, "Makes all buffered writes durable.", {}, {}, kOneSync},
    {"asking", "connection", kDocFast, "Has no effect, because no node sends ASK. It needs redis-cluster-mode or redis-cluster-port.", {}, {}, kConstant},
    {"command", "connection", 0, "Describes the commands of the server.", {}, {}, "O(m) for m described commands"},

    {"info", "server", kDocDangerous, "Returns the state and the statistics of the server.", {}, {}, "O(1), and a cached count of the keys for the section keyspace"},
    {"config", "server", 0, "Reads and changes options.", {}, {}, kConstant},
    {"memory", "server", 0, "Reports memory usage.", {}, {}, kConstant},
    {"module", "server", 0, "Reports that the server has no modules.", {}, {}, kConstant},
    {"slowlog", "server", 0, "Reports the requests that took longer than slow-request.", {}, {}, "O(m) for m logged requests"},
    {"latency", "server", 0, "Explains the requests that took longer than slow-request.", {}, {}, "O(m) for m logged requests"},
    {"time", "server", kDocFast, "Returns the server's Unix time in seconds and microseconds.", {}, {}, kConstant},
    {"save", "server", 0, "Makes all buffered writes durable.", {}, {}, kOneSync},
    {"bgsave", "server", 0, "Makes all buffered writes durable, as SAVE does.", {}, {}, kOneSync},
    {"lastsave", "server", kDocFast, "Returns the Unix time of the latest SAVE, or of the start.", {}, {}, kConstant},
    {"role", "server", kDocFast, "Reports that the server is a master without replicas.", {}, {}, kConstant},
    {"cluster", "server", 0, "Describes the cluster to clients of Redis Cluster. It needs redis-cluster-mode or redis-cluster-port.", {}, {}, "O(n) for n members"},
    {"shutdown", "server", 0, "Makes all writes durable and stops the server.", {}, {}, kOneSync},

    {"beach.range", "beach", kDocReads, "Returns the keys and values of a range from one snapshot.", {}, {}, "O(b) for b bytes in the records that it reads"},
    {"beach.count", "beach", kDocReads, "Counts the keys of a range exactly.", {}, {}, "O(b) for b bytes in the records that it reads"},
    {"beach.delrange", "beach", kDocWrites | kDocDangerous, "Deletes a range of keys with one write.", {}, {}, kRangeDelete},
    {"beach.open", "beach", kDocReads, "Opens a scan of a range on a snapshot.", {}, {}, kConstant},
    {"beach.next", "beach", kDocReads, "Returns the next page of an open scan.", {}, {}, "O(b) for b bytes in the records that it reads"},
    {"beach.close", "beach", kDocFast, "Closes an open scan.", {}, {}, kConstant},
    {"beach.page", "beach", kDocReads, "Reads one shard's part of a scan. Only the nodes of a sharded cluster can send it.", {}, {}, "O(b) for b bytes in the records that it reads"},
    {"beach.stored", "beach", kDocReads, "Returns the stored records of a collection at the snapshot of an open scan.", {}, {}, "O(b) for b bytes in the records that it reads"},
    {"beach.import", "beach", kDocWrites, "Stores one chunk of an exported collection.", kReplacesValue, {}, "O(n log m) for n elements in the chunk and m in the collection"},
    {"beach.follow", "beach", kDocWrites | kDocDangerous, "Applies the replication stream of a Redis server. The program beach uses it to follow that server.", {}, {}, "O(c) for c applied commands, plus their own costs"},
    {"beach.write", "beach", kDocWrites, "Applies a batch if its preconditions hold.", {}, {}, "O(b) for a batch of b bytes"},
    {"beach.durability", "beach", kDocFast, "Reads or sets whether this connection's writes wait for a sync. In a cluster, BUFFERED behaves like SYNC.", {}, {}, kConstant},
    {"beach.deadline", "beach", kDocFast, "Sets the timeout of this connection's requests.", {}, {}, kConstant},
    {"beach.order", "beach", kDocFast, "Reads or sets whether a sharded cluster keeps the order of all pipelined commands of this connection, or only within each slot.", {}, {}, kConstant},
    {"beach.explain", "beach", kDocReads, "Traces a read through the engine.", {}, {}, "O(b) for b bytes in the records that it reads"},
    {"beach.history", "beach", kDocReads, "Lists the stored versions of a key.", kReadsValue, {}, "O(m) for m stored versions"},
    {"beach.stats", "beach", 0, "Returns the statistics of the engine.", {}, {}, "O(f) for f files"},
    {"beach.files", "beach", 0, "Lists or reads the files of the database.", {}, {}, "O(f) for f files, or O(size)"},
    {"beach.flush", "beach", 0, "Flushes the memtable to a table file.", {}, {}, "O(b) for b bytes in the memtable"},
    {"beach.compact", "beach", 0, "Compacts a range of keys, or all of them.", {}, {}, "O(b) for b bytes in the range"},
    {"beach.sweep", "beach", kDocWrites, "Deletes unreachable collection bodies, the records of removed elements, indexed keys that have expired, and the keys of other shards. The server runs it by itself.", {}, {}, "O(1), for at most 256 bodies or 2,048 keys"},
    {"beach.checkpoint", "beach", 0, "Makes a consistent copy of the database in a directory.", {}, {}, "O(f) for f files that it can link, and O(b) for b bytes that it must copy"},
    {"beach.backup", "beach", 0, "Adds a backup to a repository.", {}, {}, "O(b) for b bytes that the repository lacks"},
    {"beach.download", "beach", 0, "Opens a checkpoint that this connection can read, and lists its files.", {}, {}, "O(f) for f files, and O(b) for b bytes in the memtable"},
    {"beach.piece", "beach", 0, "Reads up to 1 MiB of a file of this connection's download.", {}, {}, "O(size)"},
    {"beach.release", "beach", 0, "Ends this connection's download.", {}, {}, kConstant},
    {"beach.verify", "beach", 0, "Checks the files of the database for corruption.", {}, {}, "O(b) for b bytes in the database"},
    {"beach.cluster", "beach", 0, "Reports the state of the cluster and changes its members.", {}, {}, "O(n) for n members"},
};
  // clang-format on
  return kDocs;
}

}  // namespace beachdb::service
