// Steps that several stream commands share: parsing IDs, opening streams, groups and consumers, and
// writing entries to a reply.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "commands/option_parser.h"
#include "service/call.h"
#include "types/stream/stream.h"
#include "types/stream/stream_group.h"

namespace beachdb::service {

// Parses "ms-sequence", or "ms" with `default_sequence`.
Result<types::StreamId> ParseStreamId(std::string_view text, std::uint64_t default_sequence = 0);
// Works like ParseStreamId, and also accepts "-" and "+" for the lowest and the highest ID.
Result<types::StreamId> ParseStreamBound(std::string_view text, std::uint64_t default_sequence = 0);
// Parses the bounds of a range. A bound that starts with "(" is excluded.
Result<types::StreamRange> ParseStreamRange(std::string_view start, std::string_view end);
// Returns the IDs above `id`.
types::StreamRange IdsAfter(types::StreamId id);
// Parses an integer, and returns `error` as the message if it is malformed.
Result<std::int64_t> ParseIntegerOr(std::string_view text, std::string_view error);
// Consumes KEEPREF, DELREF or ACKED, unless `policy` is already set. Returns whether it did.
bool TakeReferencePolicy(OptionParser& options, std::optional<types::ReferencePolicy>& policy);
// Returns the start of an argument for an error message, which must not grow with the request.
std::string_view NameInError(std::string_view name);

// Returns the stream under the key in argument i, which is not stored if the key does not exist.
Result<types::Stream> OpenStream(Call& call, std::size_t i);
// Returns the group, or the NOGROUP error of the commands that use a group. `suffix` ends its
// message.
Result<types::StreamGroup> OpenGroup(types::Stream& stream, std::string_view name,
                                     std::string_view suffix = {});
// Returns the group, or the NOGROUP error of XGROUP and XINFO.
Result<types::StreamGroup> OpenGroupToManage(types::Stream& stream, std::string_view name);
// Returns the consumer. If it does not exist, adds it and publishes the event for `key`.
Result<types::StreamConsumer*> OpenConsumer(Call& call, std::string_view key,
                                            types::StreamGroup& group, std::string_view name);
// Records an attempt to read or claim entries that has found none. To spare most such polls a
// write, it leaves a recent seen-time unchanged.
void NoteEmptyPoll(const Call& call, types::StreamConsumer& consumer);

// Ends a delivery or claim of very many entries early. The command then stays well within its
// limits, and holds the other writers only briefly.
class DeliveryBudget {
 public:
  explicit DeliveryBudget(const Call& call);

  // Counts an entry, whose reply has been written, for the consumer of this name.
  void NoteEntry(std::string_view consumer);
  bool is_spent() const { return reply_.overflowed() || reply_.mark() + counted_ >= end_; }

 private:
  const protocol::Reply& reply_;
  const std::uint64_t end_;
  std::uint64_t counted_ = 0;
};

inline std::uint64_t NowMs(const Call& call) { return static_cast<std::uint64_t>(call.now_ms()); }
// Returns the milliseconds since `then_ms`, or 0 if the clock has gone back.
inline std::uint64_t MsSince(const Call& call, std::uint64_t then_ms) {
  return NowMs(call) > then_ms ? NowMs(call) - then_ms : 0;
}

inline protocol::Reply& WriteUnsigned(protocol::Reply& reply, std::uint64_t number) {
  return reply.Integer(static_cast<std::int64_t>(number));
}
protocol::Reply& WriteStreamId(protocol::Reply& reply, types::StreamId id);
// Writes an entry as an array, to which the caller then adds `further_items` items.
void WriteStreamEntry(protocol::Reply& reply, const types::StreamEntry& entry,
                      std::size_t further_items = 0);
// Writes at most `count` entries of `range` without an enclosing array, and returns their number.
// REQUIRES: count > 0.
Result<std::uint64_t> WriteStreamEntries(Call& call, const types::Stream& stream,
                                         types::StreamRange range, std::uint64_t count,
                                         ScanOrder order = ScanOrder::kForward);

}  // namespace beachdb::service
