#include "commands/table.h"

#include "commands/streams/stream_commands.h"

namespace beachdb::service {

std::span<const CommandRow> StreamCommands() {
  using enum Route;
  constexpr KeySpec kAfterSubcommand{2, 2}, kStreams{1, KeySpec::kAfterStreams};
  // clang-format off
  static constexpr CommandRow kCommands[] = {
      {{"xadd", -5, kWrite, kOneKey, XAdd, "key [NOMKSTREAM] [KEEPREF|DELREF|ACKED] [IDMP producer idempotent-id|IDMPAUTO producer] [MAXLEN|MINID [=|~] threshold [LIMIT count]] *|id field value [field value ...]"}, {"stream", kFastWrite, "Appends an entry to a stream, and can trim the stream like XTRIM. With IDMP or IDMPAUTO, a repeated message adds nothing, and gets the ID of the first.", "O(1), plus the cost of XTRIM", kEditsValue}},
      {{"xlen", 2, kRead, kOneKey, XLen, "key"}, {"stream", kFastRead, "Returns the number of entries in a stream.", "O(1)", kInspectsKey}},
      {{"xrange", -4, kRead, kOneKey, XRange, "key start end [COUNT count]", kReadsBodies}, {"stream", kDocReads, "Returns the entries in a range of IDs.", "O(m) for m returned entries", kReadsValue}},
      {{"xrevrange", -4, kRead, kOneKey, XRevRange, "key end start [COUNT count]", kReadsBodies}, {"stream", kDocReads, "Returns the entries in a range of IDs, newest first.", "O(m) for m returned entries", kReadsValue}},
      {{"xdel", -3, kWrite, kOneKey, XDel, "key id [id ...]", kRemoves}, {"stream", kFastWrite, "Removes entries from a stream.", "O(1) for each ID", kDeletesValue}},
      {{"xdelex", -5, kWrite, kOneKey, XDelEx, "key [KEEPREF|DELREF|ACKED] IDS numids id [id ...]", kRemoves}, {"stream", kFastWrite, "Removes entries from a stream. DELREF also removes them from the pending entries of all groups, and ACKED spares those that a group has not acknowledged.", "O(1) for each ID; with DELREF or ACKED, O(g) for g groups", kDeletesValue}},
      {{"xtrim", -4, kWrite, kOneKey, XTrim, "key MAXLEN|MINID [=|~] threshold [LIMIT count] [KEEPREF|DELREF|ACKED]", kRemoves}, {"stream", kDocWrites, "Removes the oldest entries. With ~, it removes blocks of 100 entries. DELREF and ACKED work as in XDELEX.", "O(m) for m removed entries, of which a large stream reads about one in 4,096; DELREF and ACKED also read the pending entries among them", kDeletesValue}},
      {{"xsetid", -3, kWrite, kOneKey, XSetId, "key last-id [ENTRIESADDED count] [MAXDELETEDID id]"}, {"stream", kFastWrite, "Sets the last ID and the counters of a stream.", "O(1)", kEditsValue}},
      {{"xcfgset", -2, kWrite, kOneKey, XCfgSet, "key [IDMP-DURATION seconds] [IDMP-MAXSIZE count]"}, {"stream", kFastWrite, "Sets how long and how many messages a stream remembers for each idempotent producer. A change makes it forget all of them.", "O(1)", kEditsValue}},
      {{"xidmprecord", 5, kWrite, kOneKey, XIdmpRecord, "key producer idempotent-id id"}, {"stream", kFastWrite, "Remembers an existing entry as a message of an idempotent producer. Redis writes this command to its append-only files.", "O(1)", kEditsValue}},
      {{"xread", -4, kRead, kStreams, XRead, "[COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]", kReadsBodies, Special::kNone, Timeout::kBlockOption}, {"stream", kDocReads, "Returns the entries after an ID from each stream, and can wait for one.", "O(k + m) for k keys and m returned entries", kReadsValue}},
      {{"xreadgroup", -7, kWrite, kStreams, XReadGroup, "GROUP group consumer [COUNT count] [BLOCK milliseconds] [CLAIM min-idle-time] [NOACK] STREAMS key [key ...] id [id ...]", kRemoves, Special::kNone, Timeout::kBlockOption}, {"stream", kDocWrites, "Delivers new or pending entries to a consumer, and can wait for one. With CLAIM, released and idle entries come before new ones. It returns at most about 30,000 entries. A read that finds nothing updates the consumer's seen-time about once a second.", "O(k + m) for k keys and m returned entries", kReadsValue}},
      {{"xack", -4, kWrite, kOneKey, XAck, "key group id [id ...]", kRemoves}, {"stream", kFastWrite, "Acknowledges pending entries of a group.", "O(1) for each ID", kEditsValue}},
      {{"xackdel", -6, kWrite, kOneKey, XAckDel, "key group [KEEPREF|DELREF|ACKED] IDS numids id [id ...]", kRemoves}, {"stream", kFastWrite, "Acknowledges pending entries of a group, and removes them like XDELEX.", "O(1) for each ID; with DELREF or ACKED, O(g) for g groups", "RW update delete"}},
      {{"xnack", -7, kWrite, kOneKey, XNack, "key group SILENT|FAIL|FATAL IDS numids id [id ...] [RETRYCOUNT count] [FORCE]", kRemoves}, {"stream", kFastWrite, "Releases pending entries, so that any consumer can claim them at once. SILENT lowers their counts of deliveries by one, and FATAL sets them to the maximum.", "O(1) for each ID", kEditsValue}},
      {{"xpending", -3, kRead, kOneKey, XPending, "key group [[IDLE milliseconds] start end count [consumer]]", kReadsBodies}, {"stream", kDocReads, "Summarizes or lists the pending entries of a group.", "O(m) for m examined entries; the summary is O(c) for c consumers", kReadsValue}},
      {{"xclaim", -6, kWrite, kOneKey, XClaim, "key group consumer min-idle-time id [id ...] [IDLE milliseconds] [TIME unix-milliseconds] [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID id]", kRemoves}, {"stream", kFastWrite, "Transfers pending entries to a consumer.", "O(1) for each ID", kEditsValue}},
      {{"xautoclaim", -6, kWrite, kOneKey, XAutoClaim, "key group consumer min-idle-time start [COUNT count] [JUSTID]", kRemoves}, {"stream", kFastWrite, "Finds idle pending entries and transfers them to a consumer.", "O(count)", kDeletesValue}},
      {{"xgroup", -2, kWrite, kAfterSubcommand, XGroup, "subcommand [argument ...]"}, {"stream", 0, "Manages the groups of a stream and their consumers.", "depends on the subcommand"}},
      {{"xinfo", -2, kRead, kAfterSubcommand, XInfo, "subcommand [argument ...]", kReadsBodies}, {"stream", 0, "Describes a stream, its groups or their consumers.", "depends on the subcommand"}},
  };
  // clang-format on
  return kCommands;
}

}  // namespace beachdb::service
