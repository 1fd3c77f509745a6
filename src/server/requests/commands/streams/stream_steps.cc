#include "commands/streams/stream_steps.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/parse_number.h"
#include "base/try.h"
#include "service/errors.h"
#include "service/keyspace.h"

namespace beachdb::service {
namespace {

bool ParseIdPart(std::string_view text, std::uint64_t& number) {
  if (text.starts_with('+')) text.remove_prefix(1);
  const std::optional<std::uint64_t> parsed = ParseNumber<std::uint64_t>(text);
  number = parsed.value_or(0);
  return parsed.has_value();
}

bool IsExcludedBound(std::string_view text) { return text.size() > 1 && text.front() == '('; }

Result<types::StreamId> ParseRangeBound(std::string_view text, std::uint64_t default_sequence) {
  return IsExcludedBound(text) ? ParseStreamId(text.substr(1), default_sequence)
                               : ParseStreamBound(text, default_sequence);
}

}  // namespace

std::string_view NameInError(std::string_view name) {
  constexpr std::size_t kBytesMax = 1024;
  return name.substr(0, kBytesMax);
}

Result<types::StreamId> ParseStreamId(std::string_view text, std::uint64_t default_sequence) {
  constexpr std::size_t kTextMax = 127;
  types::StreamId id{0, default_sequence};
  const std::size_t dash = text.find('-');
  if (text.size() > kTextMax || !ParseIdPart(text.substr(0, dash), id.ms) ||
      (dash != std::string_view::npos && !ParseIdPart(text.substr(dash + 1), id.sequence)))
    return InvalidArgument("Invalid stream ID specified as stream command argument");
  return id;
}

Result<types::StreamId> ParseStreamBound(std::string_view text, std::uint64_t default_sequence) {
  if (text == "-") return types::kMinStreamId;
  if (text == "+") return types::kMaxStreamId;
  return ParseStreamId(text, default_sequence);
}

Result<types::StreamRange> ParseStreamRange(std::string_view start, std::string_view end) {
  types::StreamRange range;
  ASSIGN_OR_RETURN(range.from, ParseRangeBound(start, 0));
  if (IsExcludedBound(start)) {
    if (range.from == types::kMaxStreamId)
      return InvalidArgument("invalid start ID for the interval");
    range.from = range.from.Next();
  }
  ASSIGN_OR_RETURN(range.to, ParseRangeBound(end, UINT64_MAX));
  if (IsExcludedBound(end)) {
    if (range.to == types::kMinStreamId) return InvalidArgument("invalid end ID for the interval");
    range.to = range.to.Previous();
  }
  return range;
}

types::StreamRange IdsAfter(types::StreamId id) {
  if (id == types::kMaxStreamId) return {id, types::kMinStreamId};
  return {id.Next()};
}

Result<std::int64_t> ParseIntegerOr(std::string_view text, std::string_view error) {
  if (const std::optional<std::int64_t> number = protocol::ParseInteger(text)) return *number;
  return InvalidArgument(std::string(error));
}

bool TakeReferencePolicy(OptionParser& options, std::optional<types::ReferencePolicy>& policy) {
  using enum types::ReferencePolicy;
  if (policy) return false;
  if (options.TakeFlag("keepref")) {
    policy = kKeep;
  } else if (options.TakeFlag("delref")) {
    policy = kDelete;
  } else if (options.TakeFlag("acked")) {
    policy = kSpare;
  }
  return policy.has_value();
}

Result<types::Stream> OpenStream(Call& call, std::size_t i) {
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(i, types::Type::kStream));
  return types::Stream::Open(std::move(collection));
}

Result<types::StreamGroup> OpenGroup(types::Stream& stream, std::string_view name,
                                     std::string_view suffix) {
  ASSIGN_OR_RETURN(auto group, types::StreamGroup::Find(stream, name));
  if (group) return std::move(*group);
  return InvalidArgument(fmt::format("NOGROUP No such key '{}' or consumer group '{}'{}",
                                     NameInError(ClientKey(stream.collection().name())),
                                     NameInError(name), suffix));
}

Result<types::StreamGroup> OpenGroupToManage(types::Stream& stream, std::string_view name) {
  ASSIGN_OR_RETURN(auto group, types::StreamGroup::Find(stream, name));
  if (group) return std::move(*group);
  return InvalidArgument(fmt::format("NOGROUP No such consumer group '{}' for key name '{}'",
                                     NameInError(name),
                                     NameInError(ClientKey(stream.collection().name()))));
}

Result<types::StreamConsumer*> OpenConsumer(Call& call, std::string_view key,
                                            types::StreamGroup& group, std::string_view name) {
  const std::uint64_t consumers = group.consumer_count();
  ASSIGN_OR_RETURN(types::StreamConsumer* const consumer,
                   group.FindOrAddConsumer(name, NowMs(call)));
  if (group.consumer_count() > consumers)
    RETURN_IF_ERROR(call.Notify(kStreamEvent, "xgroup-createconsumer", key));
  return consumer;
}

// The first update after a delivery comes sooner, so that clients can tell "idle" from "inactive".
void NoteEmptyPoll(const Call& call, types::StreamConsumer& consumer) {
  constexpr std::uint64_t kFirstIntervalMs = 100, kIntervalMs = 1000;
  const bool is_first = consumer.active_at_ms == consumer.seen_at_ms;
  if (MsSince(call, consumer.seen_at_ms) >= (is_first ? kFirstIntervalMs : kIntervalMs))
    consumer.seen_at_ms = NowMs(call);
}

DeliveryBudget::DeliveryBudget(const Call& call)
    : reply_(call.reply),
      end_(reply_.mark() + std::min<std::uint64_t>(call.service.settings.max_request_size / 4,
                                                   call.service.settings.client_memory / 16)) {}

void DeliveryBudget::NoteEntry(std::string_view consumer) {
  constexpr std::uint64_t kBytesPerEntry = 1024;  // the work and memory for its records
  counted_ += kBytesPerEntry + consumer.size();
}

protocol::Reply& WriteStreamId(protocol::Reply& reply, types::StreamId id) {
  constexpr std::size_t kDigitsMax = 20;
  char text[2 * kDigitsMax + 1];
  char* end = std::to_chars(text, text + kDigitsMax, id.ms).ptr;
  *end++ = '-';
  end = std::to_chars(end, end + kDigitsMax, id.sequence).ptr;
  return reply.Bytes(std::string_view(text, end));
}

void WriteStreamEntry(protocol::Reply& reply, const types::StreamEntry& entry,
                      std::size_t further_items) {
  WriteStreamId(reply.Array(2 + further_items), entry.id).Array(entry.fields.size());
  for (const std::string_view field : entry.fields) reply.Bytes(field);
}

Result<std::uint64_t> WriteStreamEntries(Call& call, const types::Stream& stream,
                                         types::StreamRange range, std::uint64_t count,
                                         ScanOrder order) {
  std::uint64_t written = 0;
  RETURN_IF_ERROR(stream.Visit(range, order, [&](const types::StreamEntry& entry) -> Result<bool> {
    WriteStreamEntry(call.reply, entry);
    return ++written < count && !call.reply.overflowed();
  }));
  return written;
}

}  // namespace beachdb::service
