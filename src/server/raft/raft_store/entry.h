// The entries of the Raft log. An entry is plain data: the leader has evaluated all conditions, so
// a replica never runs a command. docs/internals/formats/raft-log.md specifies the encoding.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "server_base/ids.h"
#include "server_base/membership.h"
#include "server_base/receipt_ticket.h"

namespace beachdb::cluster {

using Payload = std::shared_ptr<const std::string>;

struct LogEntry {
  std::uint64_t index = 0;
  std::uint64_t term = 0;
  EntryKind kind = EntryKind::kData;
  Payload payload;  // never null

  EntryOutline outline() const {
    return {index, term, static_cast<std::uint32_t>(payload->size()), kind};
  }
};

// From version 3 on, an entry or a message may end with extensions, in the order of their tags.
// Each is its tag followed by its fields, and is omitted if it has no content.
enum class ExtensionTag : std::uint8_t {
  kTickets = 1,
  kFilters = 2,
  kDate = 3,
  kNoTouch = 4,
  kOptions = 5,
  kSparedSizes = 6,
  kDetails = 7
};

// Identifies one attempt to forward a pipeline to the leader.
struct ForwardId {
  std::uint64_t process = 0;  // a random number that a node chooses each time it starts
  std::uint64_t sequence = 0;

  static void Fields(auto& self, auto& visit) { visit(self.process, self.sequence); }
};

// The leader reports the times and the reads of forwarded commands to the node of their client.
struct ForwardDetails {
  // The times are in microseconds.
  std::uint64_t queued = 0;
  std::uint64_t slowest_command = 0;  // its position in the forward
  std::uint64_t slowest = 0;
  std::uint64_t others = 0;  // the time of all other commands
  // For a tracking client, the stored keys that the commands have read but do not name. An empty
  // key stands for all keys.
  std::vector<std::string_view> read_keys = {};

  static void Fields(auto& self, auto& visit) {
    visit(self.queued, self.slowest_command, self.slowest, self.others, self.read_keys);
  }
};

// The result of the forwarded commands that one turn of the leader's sequencer has run.
struct ForwardResult {
  struct Selection {
    std::uint64_t command = 0;
    std::uint8_t database = 0;

    static void Fields(auto& self, auto& visit) { visit(self.command, self.database); }
  };

  ForwardId id;
  std::uint64_t commands = 0;  // how many of the forwarded commands have run
  // The encoded replies. A log entry omits them if they are large.
  std::optional<std::string_view> replies = {};
  std::optional<Selection> selected = {};  // the latest SELECT inside a transaction
  // The earliest expiry time of the keys that the commands have read, or 0 if none has a TTL.
  std::uint64_t first_expiry_ms = 0;
  // For a client with NOLOOP, the keys that these commands have written and no other command of the
  // entry has. Only a log entry has this list, which may be incomplete.
  std::vector<std::string_view> own_keys = {};
  // The tickets of `replies`, which are omitted together with them. They are encoded in an
  // extension.
  std::vector<ReceiptTicket> tickets = {};
  // This extension is omitted together with the replies, and if it has nothing of interest.
  std::optional<ForwardDetails> details = {};

  bool has_valid_tickets() const;

  static void Fields(auto& self, auto& visit) {
    visit(self.id, self.commands, self.replies, self.selected, self.first_expiry_ms, self.own_keys);
  }
};

// A key that a turn has added to the watch of a client (WATCH).
struct WatchedKey {
  // kWritten means that a later command of the same turn has written the key.
  enum class State : std::uint8_t { kAbsent, kPresent, kWritten };

  std::uint64_t process = 0;  // of the client's node
  std::uint64_t watch = 0;
  std::string_view key;
  State state = State::kAbsent;
  std::uint64_t first_expiry_ms = 0;  // of all keys of the watch, or 0 if none has a TTL

  static void Fields(auto& self, auto& visit) {
    visit(self.process, self.watch, self.key, self.state, self.first_expiry_ms);
  }
};

// Ends a shard in a split. The shard runs no command after the entry that has its seal.
struct Seal {
  bool is_valid() const {
    return layout.is_valid() && IsShardNumber(lower) && IsShardNumber(upper) &&
           kRootShard < lower && lower < upper;
  }

  Layout layout;
  ShardNumber lower = 0;  // the children
  ShardNumber upper = 0;
  std::uint64_t bytes = 0;  // the size of the shard's database on its leader

  friend bool operator==(const Seal&, const Seal&) = default;
  static void Fields(auto& self, auto& visit) {
    visit(self.layout, self.lower, self.upper, self.bytes);
  }
};

// Says how far a shard has got in its split. Only the root lives on after it is retired.
enum class ShardLife : std::uint8_t { kOpen, kSealed, kRetired };

// A child's log starts this far above its parent's seal, because the engine needs an index above
// any that the parent reaches.
inline constexpr std::uint64_t kChildIndexGap = std::uint64_t{1} << 40;
inline LogPosition StartOfChild(std::uint64_t seal_index) {
  return {seal_index + kChildIndexGap, 1};
}

// The payload of an entry of the kind kData. Its views point into the payload.
struct Entry {
  struct Message {
    std::string_view channel;
    std::string_view text;
    bool is_sharded = false;

    static void Fields(auto& self, auto& visit) { visit(self.channel, self.text, self.is_sharded); }
  };
  // The stored keys in [from, to). An empty bound means that the range is open on that side.
  struct Range {
    std::string_view from;
    std::string_view to;

    static void Fields(auto& self, auto& visit) { visit(self.from, self.to); }
  };

  std::uint64_t time_ms = 0;  // the cluster's time; it never decreases along the log
  std::uint64_t number = 0;   // lets the leader of the entry's term recognize its proposal
  std::vector<ForwardResult> forwards = {};
  std::vector<Message> messages = {};  // for pub/sub
  std::optional<Range> compare = {};   // Every node hashes this range after applying the entry.
  std::string_view batch = {};         // an encoded WriteBatch, or empty
  // An entry that has such keys is of version 2, and they follow its other fields.
  std::vector<WatchedKey> watched = {};
  // The next fields also need version 2, and follow `watched` if one of them is set.
  std::optional<Seal> seal = {};
  bool empties_root = false;  // The sealed root deletes all of its keys, and is then retired.
  // The sorted client keys whose writes in `batch` no client can see, such as the deletion of a key
  // that has expired. Watches ignore those writes.
  std::vector<std::string_view> cleaned = {};
  // The time by the system clocks of a majority, or 0 before kDatesVersion. It is encoded in an
  // extension, and it may decrease along the log.
  std::uint64_t date_ms = 0;

  static void Fields(auto& self, auto& visit) {
    visit(self.time_ms, self.number, self.forwards, self.messages, self.compare, self.batch);
  }
};

// A payload starts with its version. The decoders return kNotSupported for a newer
// version, and kCorruption for a malformed payload. An empty payload is an Entry with no content.
Payload EncodeEntry(const Entry& entry);
Result<Entry> DecodeEntry(std::string_view payload);
Payload EncodeMembers(const Membership& members);
Result<Membership> DecodeMembers(std::string_view payload);

// Returns the life of a shard after the entry. It decodes only the rare entries of version 2.
Result<ShardLife> LifeAfter(const LogEntry& entry, ShardLife before);

// Returns Entry::time_ms without decoding the rest, or 0 if the entry has no time.
std::uint64_t TimeOf(const LogEntry& entry);

}  // namespace beachdb::cluster
