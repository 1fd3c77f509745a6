#include "service/command_docs.h"

#include <algorithm>
#include <iterator>

#include <fmt/format.h>

#include "base/strings.h"
#include "protocol/words.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

// clang-format off
constexpr const char* kHelpSummary = "Lists the subcommands.";
// The table of all subcommands. The rows of one command must be adjacent, because SubcommandsOf
// returns them as one span.
constexpr SubcommandDoc kSubcommandDocs[] = {
    {"acl", "whoami", 2, 0, "", "Returns the name of this connection's user."},
    {"acl", "users", 2, kDocAdmin, "", "Lists the names of all users.", {}, "O(u) for u users"},
    {"acl", "list", 2, kDocAdmin, "", "Lists all users with their rights.", {}, "O(u) for u users"},
    {"acl", "getuser", 3, kDocAdmin, "user", "Returns the rights of a user, without the password hash.", {}, "O(u) for u users"},
    {"acl", "cat", -2, 0, "[category]", "Lists the categories of commands, or the commands of one category."},
    {"acl", "log", -2, kDocAdmin, "[count|RESET]", "Returns the latest refused commands and failed logins, or empties that log."},
    {"acl", "genpass", -2, 0, "[bits]", "Returns a random password, which has 256 bits by default."},
    {"acl", "help", 2, 0, "", kHelpSummary},
    {"beach.cluster", "status", -2, kDocAdmin, "[JSON]", "Lists the members, and explains each problem and its remedy."},
    {"beach.cluster", "add", 3, kDocAdmin, "address", "Invites the waiting node that has this peer address."},
    {"beach.cluster", "remove", -3, kDocAdmin, "member [FORCE|CANCEL]", "Removes a member, and in a sharded cluster first drains it. FORCE removes it at once, even if that endangers a quorum. CANCEL ends the draining."},
    {"beach.cluster", "replace", 3, kDocAdmin, "member", "Waits until a new node has become a voter, and then removes a dead member. A sharded cluster first replaces its replicas."},
    {"beach.cluster", "transfer", -2, kDocAdmin, "[member] [SHARD number]", "Transfers leadership to a member, or to the best other voter. In a sharded cluster, it concerns the root and all shards unless it names one."},
    {"beach.cluster", "compare", -2, kDocAdmin, "[SHARD number]", "Compares the data of all members, or of the replicas of each shard."},
    {"beach.cluster", "step-time", -2, kDocAdmin, "[FORCE]", "Steps the cluster's time forward to the system clocks. It needs FORCE, because TTLs end early."},
    {"beach.cluster", "shard", -3, kDocAdmin, "database [database ...] [DRY-RUN [NOW]]", "Turns sharding on, with these hashed databases. DRY-RUN only lists the requests to this node that would be refused, after ten seconds or NOW."},
    {"beach.cluster", "split", 3, kDocAdmin, "shard", "Splits a shard into two."},
    {"beach.cluster", "move", 5, kDocAdmin, "shard from to", "Moves a shard's replica from one member to another."},
    {"beach.cluster", "balance", 3, kDocAdmin, "ON|OFF", "Starts or stops the automatic splits and moves. Repairs and draining continue."},
    {"beach.cluster", "help", 2, kDocAdmin, "", kHelpSummary},
    {"beach.receipts", "list", -2, kDocAdmin, "[DB db] [QUEUE queue] [COUNT count] [CURSOR cursor]", "Returns a cursor and a page of the open receipts of all databases.", {}, "O(b) for the at most 2 MiB of receipts that it reads in each shard"},
    {"beach.receipts", "show", -5, kDocAdmin, "db queue number [offset count]", "Returns the elements of a receipt.", {}, "O(b) for b bytes in the receipt"},
    {"beach.receipts", "drop", 5, kDocAdmin | kDocWrites, "db queue number", "Deletes a receipt, so that its jobs never return.", {}, "O(b) for b bytes in the receipt"},
    {"beach.receipts", "help", 2, kDocAdmin, "", kHelpSummary},
    {"client", "id", 2, 0, "", "Returns the ID of this connection."},
    {"client", "info", 2, 0, "", "Describes this connection."},
    {"client", "getname", 2, 0, "", "Returns the name of this connection."},
    {"client", "setname", 3, 0, "name", "Names this connection."},
    {"client", "setinfo", 4, 0, "LIB-NAME|LIB-VER value", "Records the client's library or its version."},
    {"client", "list", -2, kDocAdmin, "[TYPE type] [ID id [id ...]] [ADDR address] [LADDR address] [USER user] [MAXAGE seconds] [SKIPME YES|NO]", "Describes the connections that match all filters."},
    {"client", "kill", -3, kDocAdmin, "address|[TYPE type] [ID id [id ...]] [ADDR address] [LADDR address] [USER user] [MAXAGE seconds] [SKIPME YES|NO]", "Closes the connections that match all filters."},
    {"client", "no-evict", 3, 0, "ON|OFF", "Only sets a flag, because the server evicts no clients."},
    {"client", "no-touch", 3, 0, "ON|OFF", "Keeps the connection's reads, except TOUCH, from counting as uses of keys."},
    {"client", "capa", -3, 0, "capability [capability ...]", "Has no effect, because the server redirects no clients."},
    {"client", "maint_notifications", -3, 0, "ON|OFF [option value ...]", "Has no effect, because the server sends no such notifications."},
    {"client", "reply", 3, 0, "ON|OFF|SKIP", "Switches replies on or off, or suppresses the reply of the next command."},
    {"client", "unblock", -3, kDocAdmin, "id [TIMEOUT|ERROR]", "Ends the wait of a connection's blocking command."},
    {"client", "pause", -3, kDocAdmin, "ms [WRITE|ALL]", "Holds back the writes, or all commands, of this node's clients."},
    {"client", "unpause", 2, kDocAdmin, "", "Ends a pause."},
    {"client", "tracking", -3, 0, "ON|OFF [REDIRECT id] [PREFIX prefix [PREFIX prefix ...]] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]", "Switches the invalidation messages for client-side caching on or off."},
    {"client", "caching", 3, 0, "YES|NO", "Decides whether the keys of the next command or transaction are tracked."},
    {"client", "getredir", 2, 0, "", "Returns the ID of the connection that receives the invalidations: 0 for this one, or -1 if tracking is off."},
    {"client", "trackinginfo", 2, 0, "", "Returns the options of client-side caching for this connection."},
    {"client", "help", 2, 0, "", kHelpSummary},
    {"cluster", "slots", 2, 0, "", "Returns one range with all slots, the leader as its master, and the other live members. On redis-cluster-port, it returns the slots that each node leads."},
    {"cluster", "shards", 2, 0, "", "Returns one shard with all slots and the live members. On redis-cluster-port, it returns one for each node."},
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
    {"function", "load", -3, kDocAdmin, "[REPLACE] text", "Stores a library of functions, and returns its name.", {}, "O(n) for n bytes"},
    {"function", "list", -2, 0, "[LIBRARYNAME pattern] [WITHCODE]", "Describes the libraries. Their code needs the right to run scripts.", {}, "O(f) for f functions"},
    {"function", "delete", 3, kDocAdmin, "library", "Deletes a library.", {}, "O(n) for n bytes in the library"},
    {"function", "flush", -2, 0, "[ASYNC|SYNC]", "Deletes all libraries. If there are any, it needs an admin.", {}, "O(1)"},
    {"function", "dump", 2, kDocAdmin, "", "Returns all libraries in the format that FUNCTION RESTORE reads.", {}, "O(n) for n bytes"},
    {"function", "restore", -3, kDocAdmin, "payload [FLUSH|APPEND|REPLACE]", "Stores the libraries from the output of FUNCTION DUMP.", {}, "O(n) for n bytes"},
    {"function", "stats", 2, 0, "", "Counts the libraries and their functions.", {}, "O(f) for f functions"},
    {"function", "kill", 2, 0, "", "Replies NOTBUSY, because the server itself ends a function at script-time.", {}, "O(1)"},
    {"function", "help", 2, 0, "", kHelpSummary},
    {"latency", "doctor", 2, kDocAdmin, "", "Explains where the latest slow requests spent their time."},
    {"latency", "latest", 2, kDocAdmin, "", "Returns the latest and the longest time in the slow log."},
    {"latency", "history", 3, kDocAdmin, "event", "Returns the times in the slow log, for the event 'command'."},
    {"latency", "reset", -2, kDocAdmin, "[event ...]", "Empties the slow log."},
    {"latency", "help", 2, kDocAdmin, "", kHelpSummary},
    {"json.debug", "memory", -3, kDocReads, "key [path]", "Returns the sizes in bytes of the values at a path, as compact text.", kInspectsKey},
    {"json.debug", "help", 2, 0, "", kHelpSummary},
    {"memory", "usage", -3, kDocReads, "key [SAMPLES count]", "Estimates the size of a key and its value in bytes.", kInspectsKey},
    {"memory", "stats", 2, 0, "", "Returns the memory usage of the engine and of clients."},
    {"memory", "doctor", 2, 0, "", "Compares the memory usage of clients with client-memory."},
    {"memory", "help", 2, 0, "", kHelpSummary},
    {"module", "list", 2, 0, "", "Returns an empty list."},
    {"module", "help", 2, 0, "", kHelpSummary},
    {"object", "encoding", 3, kDocReads, "key", "Classifies a value as int, embstr or raw.", kInspectsKey},
    {"object", "refcount", 3, kDocReads, "key", "Returns 1, because keys do not share values.", kInspectsKey},
    {"object", "idletime", 3, kDocReads, "key", "Returns the seconds since the key was last used.", kInspectsKey},
    {"object", "freq", 3, kDocReads, "key", "Returns the logarithmic count of uses that an LFU policy keeps.", kInspectsKey},
    {"object", "help", 2, 0, "", kHelpSummary},
    {"pubsub", "channels", -2, kDocPubsub, "[pattern]", "Lists the channels that have subscribers."},
    {"pubsub", "numsub", -2, kDocPubsub, "[channel ...]", "Counts the subscribers of each channel."},
    {"pubsub", "shardchannels", -2, kDocPubsub, "[pattern]", "Lists the shard channels that have subscribers."},
    {"pubsub", "shardnumsub", -2, kDocPubsub, "[channel ...]", "Counts the subscribers of each shard channel."},
    {"pubsub", "help", 2, 0, "", kHelpSummary},
    {"pubsub", "numpat", 2, kDocPubsub, "", "Counts the patterns that have subscribers."},
    {"script", "exists", -3, 0, "sha1 [sha1 ...]", "Returns for each digest whether its script is stored.", {}, "O(m) for m digests"},
    {"script", "flush", -2, kDocAdmin, "[ASYNC|SYNC]", "Deletes the stored scripts of all users.", {}, "O(1)"},
    {"script", "help", 2, 0, "", kHelpSummary},
    {"script", "kill", 2, 0, "", "Replies NOTBUSY, because the server itself ends a script at script-time.", {}, "O(1)"},
    {"script", "load", 3, 0, "script", "Stores a script until SCRIPT FLUSH, and returns its SHA-1 digest.", {}, "O(n) for n bytes"},
    {"script", "show", 3, 0, "sha1", "Returns the text of a stored script.", {}, "O(n) for n bytes"},
    {"slowlog", "get", -2, kDocAdmin, "[count]", "Returns the latest entries: 10 by default, all for -1."},
    {"slowlog", "len", 2, kDocAdmin, "", "Returns the number of entries."},
    {"slowlog", "reset", 2, kDocAdmin, "", "Empties the slow log."},
    {"slowlog", "help", 2, kDocAdmin, "", kHelpSummary},
    {"xgroup", "create", -5, kDocWrites, "key group id|$ [MKSTREAM] [ENTRIESREAD count]", "Creates a group that delivers the entries after an ID.", kInsertsValue, "O(1)"},
    {"xgroup", "setid", -5, kDocWrites, "key group id|$ [ENTRIESREAD count]", "Sets the ID after which a group delivers entries.", kEditsValue, "O(1)"},
    {"xgroup", "destroy", 4, kDocWrites, "key group", "Removes a group with its consumers and pending entries.", kDeletesValue, "O(1)"},
    {"xgroup", "createconsumer", 5, kDocWrites, "key group consumer", "Adds a consumer to a group.", kInsertsValue, "O(1)"},
    {"xgroup", "delconsumer", 5, kDocWrites, "key group consumer", "Removes a consumer with its pending entries.", kDeletesValue, "O(m) for m pending entries of the consumer; above 4,096, O(c) for c consumers"},
    {"xgroup", "help", 2, 0, "", kHelpSummary},
    {"xinfo", "stream", -3, kDocReads, "key [FULL [COUNT count]]", "Describes a stream. FULL adds its entries, groups and consumers.", kReadsValue, "O(1); with FULL, O(m) for m returned items"},
    {"xinfo", "groups", 3, kDocReads, "key", "Describes the groups of a stream.", kReadsValue, "O(g) for g groups"},
    {"xinfo", "consumers", 4, kDocReads, "key group", "Describes the consumers of a group.", kReadsValue, "O(c) for c consumers"},
    {"xinfo", "help", 2, 0, "", kHelpSummary},
};
// clang-format on

}  // namespace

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

Result<const SubcommandDoc*> ResolveSubcommand(const CommandSpec& spec, Arguments args) {
  const SubcommandDoc* const doc = FindSubcommand(spec, args[1]);
  if (doc == nullptr) {
    return InvalidArgument(fmt::format("unknown subcommand '{}'. Try {} HELP.",
                                       EscapeBytes(args[1]), InCapitals(spec.name)));
  }
  if (!FitsArity(doc->arity, args)) return WrongArity(fmt::format("{}|{}", spec.name, doc->name));
  return doc;
}

std::string InCapitals(std::string_view name) {
  std::string capitals(name);
  for (char& c : capitals) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  return capitals;
}

}  // namespace beachdb::service
