// Implements the idempotent XADD, XCFGSET and XIDMPRECORD.
#include "commands/streams/producers.h"

#include <bit>
#include <optional>

#include <fmt/format.h>

#include "base/coding.h"
#include "base/hash.h"
#include "base/try.h"
#include "commands/streams/stream_commands.h"
#include "commands/streams/stream_steps.h"
#include "service/errors.h"
#include "service/write/follow_guard.h"
#include "types/stream/stream_producers.h"

namespace beachdb::service {
namespace {

// Returns the name that IDMPAUTO gives a message. RDB files hold these names, so they must equal
// those of Redis 8.8. The order of the pairs does not matter.
std::string NameOfContents(Arguments fields) {
  XXH128_hash_t sum{};
  XXH128_hash_t parity{};
  XXH3_state_t state{};
  for (std::size_t i = 0; i < fields.size(); i += 2) {
    std::string size;
    PutFixed64(size, fields[i].size());
    XXH3_128bits_reset(&state);
    for (const std::string_view piece : {fields[i], std::string_view(size), fields[i + 1]})
      XXH3_128bits_update(&state, piece.data(), piece.size());
    const XXH128_hash_t pair = XXH3_128bits_digest(&state);
    sum = {sum.low64 + pair.low64, sum.high64 + pair.high64};
    parity = {parity.low64 ^ pair.low64, parity.high64 ^ pair.high64};
  }
  std::string name;
  PutFixed64(name, sum.low64 ^ std::rotl(parity.high64, 1));
  PutFixed64(name, sum.high64 ^ std::rotl(parity.low64, 1));
  return name;
}

// Both IDs are part of one key.
Status CheckIdempotentIds(const Call& call, std::string_view producer, std::string_view name) {
  constexpr std::size_t kBytesMax = 65'000;
  if (producer.size() + name.size() <= kBytesMax) return OkStatus();
  return call.AsLimit(InvalidArgument(fmt::format(
      "the producer ID and the idempotent ID are too long: the limit is {} bytes together",
      kBytesMax)));
}

Result<types::StreamProducers> OpenProducers(const Call& call, types::Stream& stream) {
  types::StreamProducers producers(stream);
  RETURN_IF_ERROR(producers.Configure(ProducerSettingsOf(call, stream)));
  return producers;
}

// Parses argument i as the value of an option of XCFGSET.
Status ParseProducerSetting(const Call& call, std::size_t i, std::string_view option,
                            std::uint64_t max, std::string_view unit,
                            std::optional<std::uint64_t>& value) {
  if (value) return InvalidArgument(fmt::format("{} specified multiple times", option));
  ASSIGN_OR_RETURN(const std::int64_t number, call.Integer(i));
  value = static_cast<std::uint64_t>(number);
  if (number >= 1 && *value <= max) return OkStatus();
  return InvalidArgument(fmt::format("{} must be between 1 and {} {}", option, max, unit));
}

}  // namespace

types::ProducerSettings ProducerSettingsOf(const Call& call, const types::Stream& stream) {
  if (stream.producers()) return stream.producers()->settings;
  return {call.shard().stream_idmp_duration, call.shard().stream_idmp_maxsize};
}

Result<bool> IdempotentAdd::Take(OptionParser& options) {
  const bool has_name = options.Take("idmp", 2);
  if (!has_name && !options.TakeValue("idmpauto")) return false;
  if (!producer_.empty())
    return InvalidArgument("syntax error, IDMP/IDMPAUTO specified multiple times");
  producer_ = call_.args[options.index() - (has_name ? 1 : 0)];
  if (producer_.empty()) {
    return InvalidArgument(fmt::format("syntax error, {} requires a non-empty producer ID",
                                       has_name ? "IDMP" : "IDMPAUTO"));
  }
  if (options.value().empty())
    return InvalidArgument("syntax error, IDMP requires a non-empty idempotent ID");
  const std::string_view name = has_name ? options.value() : "";
  RETURN_IF_ERROR(CheckIdempotentIds(call_, producer_, name));
  name_ = name;
  return true;
}

Status IdempotentAdd::TakeId(std::string_view text) {
  has_own_id_ = text != "*";
  if (producer_.empty() || !has_own_id_ || IsFollowed(call_)) return OkStatus();
  return InvalidArgument("syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs");
}

Result<bool> IdempotentAdd::ReplyIfDuplicate(types::Stream& stream, Arguments fields) {
  if (producer_.empty()) return false;
  if (name_.empty()) name_ = NameOfContents(fields);
  ASSIGN_OR_RETURN(types::StreamProducers producers, OpenProducers(call_, stream));
  if (has_own_id_) return false;
  ASSIGN_OR_RETURN(const auto id, producers.Find(producer_, name_, NowMs(call_)));
  if (!id && !IsFollowed(call_)) return false;
  // A producer must learn that its message was added even if the disk has filled up since then.
  call_.CountAsRemoval();
  // The reply waits for this write, and thus for the earlier write of the entry.
  producers.CountMessages(/*added=*/0, /*duplicates=*/1);
  RETURN_IF_ERROR(stream.Save());
  id ? WriteStreamId(call_.reply, *id) : call_.reply.Null();
  return true;
}

Status IdempotentAdd::Remember(types::Stream& stream, types::StreamId id) const {
  // Each message helps to remove older ones, so that producers cannot outpace the sweeper.
  constexpr std::uint64_t kExpirySteps = 4;
  if (producer_.empty()) return OkStatus();
  types::StreamProducers producers(stream);
  RETURN_IF_ERROR(producers.Expire(NowMs(call_), kExpirySteps));
  producers.CountMessages(/*added=*/1, /*duplicates=*/0);
  return producers.Add(producer_, {name_, id});
}

Status XCfgSet(Call& call) {
  using types::ProducerSettings;
  ASSIGN_OR_RETURN(types::Stream stream, OpenStream(call, 1));
  if (!stream.collection().is_stored()) return InvalidArgument("no such key");
  std::optional<std::uint64_t> duration;
  std::optional<std::uint64_t> size;
  for (OptionParser options(call.args, 2); !options.done();) {
    if (options.TakeValue("idmp-duration")) {
      RETURN_IF_ERROR(ParseProducerSetting(call, options.index(), "IDMP-DURATION",
                                           ProducerSettings::kDurationSecondsMax, "seconds",
                                           duration));
    } else if (options.TakeValue("idmp-maxsize")) {
      RETURN_IF_ERROR(ParseProducerSetting(call, options.index(), "IDMP-MAXSIZE",
                                           ProducerSettings::kMessagesMax, "entries", size));
    } else {
      return SyntaxError();
    }
  }
  if (!duration && !size) return InvalidArgument("At least one parameter must be specified");
  const ProducerSettings old = ProducerSettingsOf(call, stream);
  const ProducerSettings wanted{duration.value_or(old.duration_seconds),
                                size.value_or(old.messages_max)};
  if (stream.producers() && wanted == old) return call.ReplyOk();
  RETURN_IF_ERROR(types::StreamProducers(stream).Configure(wanted));
  RETURN_IF_ERROR(stream.Save());
  return call.ReplyOk();
}

Status XIdmpRecord(Call& call) {
  const std::string_view producer = call.args[2], name = call.args[3];
  ASSIGN_OR_RETURN(const types::StreamId id, ParseStreamId(call.args[4]));
  if (producer.empty()) return InvalidArgument("producer ID must be non-empty");
  if (name.empty()) return InvalidArgument("idempotent ID must be non-empty");
  RETURN_IF_ERROR(CheckIdempotentIds(call, producer, name));
  ASSIGN_OR_RETURN(types::Stream stream, OpenStream(call, 1));
  if (!stream.collection().is_stored()) return InvalidArgument("no such key");
  ASSIGN_OR_RETURN(const bool exists, stream.Contains(id));
  if (!exists) return InvalidArgument("No such message in stream");
  ASSIGN_OR_RETURN(types::StreamProducers producers, OpenProducers(call, stream));
  // As in Redis, a message counts here until it is deleted, however old its entry is.
  ASSIGN_OR_RETURN(const auto known, producers.Find(producer, name, /*now_ms=*/0));
  if (known && !IsFollowed(call)) {
    if (known == id) return call.ReplyOk();
    return InvalidArgument("IID already exists for this producer with a different stream ID");
  }
  producers.CountMessages(/*added=*/1, /*duplicates=*/0);
  RETURN_IF_ERROR(producers.Add(producer, {std::string(name), id}));
  RETURN_IF_ERROR(stream.Save());
  return call.ReplyOk();
}

}  // namespace beachdb::service
