#include "types/stream/stream_producers.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "base/round_up.h"
#include "base/try.h"

namespace beachdb::types {
namespace {

constexpr std::uint64_t kMsPerSecond = 1000;

Result<StreamProducer> DecodeProducer(const Collection& collection, std::string_view name,
                                      std::string_view in) {
  StreamProducer producer{std::string(name)};
  if (!GetVarint64(in, producer.first_number) || !GetVarint64(in, producer.messages) ||
      !GetVarint64(in, producer.filed_at_ms) || !in.empty() || producer.messages == 0)
    return collection.Damaged("the record of a producer is malformed");
  return producer;
}

Result<ProducerMessage> DecodeProducerMessage(const Collection& collection, std::string_view in) {
  ProducerMessage message;
  if (!GetStreamId(in, message.id) || !GetVarint64(in, message.added_at_ms))
    return collection.Damaged("the record of a producer's message is truncated");
  message.name = in;
  return message;
}

}  // namespace

// ---- records ------------------------------------------------------------------------------------

std::string StreamProducers::KeyOf(Section section) const {
  return collection().KeyOf(Part::kProducers) + static_cast<char>(section);
}

std::string StreamProducers::KeyOfName(std::string_view producer, std::string_view name) const {
  std::string key = KeyOf(Section::kByName);
  PutLengthPrefixed(key, producer);
  key += name;
  return key;
}

std::string StreamProducers::KeyOfNumber(std::string_view producer, std::uint64_t number) const {
  std::string key = KeyOf(Section::kByNumber);
  PutLengthPrefixed(key, producer);
  AppendBigEndian(key, number);
  return key;
}

std::string StreamProducers::KeyOfTime(std::string_view producer, std::uint64_t ms) const {
  return KeyWithId(KeyOf(Section::kByTime), ms).append(producer);
}

// Returns a producer without messages if there is no record.
Result<StreamProducer> StreamProducers::ReadProducer(std::string_view name) const {
  std::string value;
  ASSIGN_OR_RETURN(const bool exists,
                   collection().records().Get(KeyOf(Section::kProducers).append(name), value));
  if (!exists) return StreamProducer{std::string(name)};
  return DecodeProducer(collection(), name, value);
}

Result<std::optional<StreamId>> StreamProducers::ReadId(std::string_view producer,
                                                        std::string_view name) const {
  std::optional<StreamId> id;
  if (empty()) return id;
  std::string value;
  ASSIGN_OR_RETURN(const bool exists, collection().records().Get(KeyOfName(producer, name), value));
  std::string_view in = value;
  if (exists && (!GetStreamId(in, id.emplace()) || !in.empty()))
    return collection().Damaged("the record of a producer's message is malformed");
  return id;
}

Result<ProducerMessage> StreamProducers::ReadOldest(const StreamProducer& producer) const {
  std::string value;
  ASSIGN_OR_RETURN(
      const bool exists,
      collection().records().Get(KeyOfNumber(producer.name, producer.first_number), value));
  if (!exists) return collection().Damaged("a message of a producer is missing");
  return DecodeProducerMessage(collection(), value);
}

Status StreamProducers::PutProducer(const StreamProducer& producer) {
  std::string value;
  PutVarint64(value, producer.first_number);
  PutVarint64(value, producer.messages);
  PutVarint64(value, producer.filed_at_ms);
  return collection().Put(KeyOf(Section::kProducers) + producer.name, value);
}

Status StreamProducers::PutNumbered(std::string_view producer, std::uint64_t number,
                                    const ProducerMessage& message) {
  std::string value;
  PutStreamId(value, message.id);
  PutVarint64(value, message.added_at_ms);
  return collection().Put(KeyOfNumber(producer, number), value.append(message.name));
}

Status StreamProducers::ForgetOldest(StreamProducer& producer, const ProducerMessage& oldest) {
  --producer.messages;
  --summary().messages;
  RETURN_IF_ERROR(collection().records().Delete(KeyOfName(producer.name, oldest.name)));
  return collection().records().Delete(KeyOfNumber(producer.name, producer.first_number++));
}

// The caller then writes the producer's own record.
Status StreamProducers::File(StreamProducer& producer, std::uint64_t ms) {
  producer.filed_at_ms = ms;
  if (summary().producers++ == 0 || ms < summary().earliest_ms) summary().earliest_ms = ms;
  return collection().Put(KeyOfTime(producer.name, ms), "");
}

Status StreamProducers::Unfile(const StreamProducer& producer) {
  --summary().producers;
  return collection().records().Delete(KeyOfTime(producer.name, producer.filed_at_ms));
}

// ---- adding and finding -------------------------------------------------------------------------

Status StreamProducers::Configure(const ProducerSettings& settings) {
  RETURN_IF_ERROR(stream_.EnsureBody());
  if (!stream_.producers_) stream_.producers_.emplace();
  if (std::exchange(summary().settings, settings) == settings || empty()) return OkStatus();
  summary().producers = summary().messages = 0;
  return collection().records().DeleteRange(collection().KeyOf(Part::kProducers),
                                            collection().EndOf(Part::kProducers));
}

Result<std::optional<StreamId>> StreamProducers::Find(std::string_view producer_name,
                                                      std::string_view name, std::uint64_t now_ms) {
  ASSIGN_OR_RETURN(const std::optional<StreamId> id, ReadId(producer_name, name));
  if (!id || ExpiryOf(summary().earliest_ms) > now_ms) return id;
  RETURN_IF_ERROR(ExpireProducer(producer_name, now_ms, UINT64_MAX));
  return ReadId(producer_name, name);
}

Status StreamProducers::Add(std::string_view producer_name, const ProducerMessage& message) {
  ASSIGN_OR_RETURN(std::optional<StreamId> known, ReadId(producer_name, message.name));
  ASSIGN_OR_RETURN(StreamProducer producer, ReadProducer(producer_name));
  if (producer.messages == 0) {
    RETURN_IF_ERROR(File(producer, message.added_at_ms));
    if (summary().earliest_ms == message.added_at_ms) RETURN_IF_ERROR(ScheduleCleanup());
  }
  while (known || producer.messages >= summary().settings.messages_max) {
    ASSIGN_OR_RETURN(const ProducerMessage oldest, ReadOldest(producer));
    RETURN_IF_ERROR(ForgetOldest(producer, oldest));
    if (oldest.name == message.name) known.reset();
  }
  std::string id;
  PutStreamId(id, message.id);
  RETURN_IF_ERROR(collection().Put(KeyOfName(producer_name, message.name), id));
  RETURN_IF_ERROR(PutNumbered(producer_name, producer.first_number + producer.messages, message));
  ++producer.messages;
  ++summary().messages;
  return PutProducer(producer);
}

void StreamProducers::CountMessages(std::uint64_t added, std::uint64_t duplicates) {
  summary().messages_added = std::min<std::uint64_t>(summary().messages_added + added, INT64_MAX);
  summary().duplicates = std::min<std::uint64_t>(summary().duplicates + duplicates, INT64_MAX);
}

// ---- expiry -------------------------------------------------------------------------------------

// A client can choose any ID, so its time is limited to one that never comes.
std::uint64_t StreamProducers::ExpiryOf(std::uint64_t added_at_ms) const {
  return std::min<std::uint64_t>(added_at_ms, INT64_MAX / 2) +
         summary().settings.duration_seconds * kMsPerSecond;
}

// Deletes up to `messages_max` expired messages, and returns their number. It then files the
// producer under its oldest message, or removes it.
Result<std::uint64_t> StreamProducers::ExpireProducer(std::string_view name, std::uint64_t now_ms,
                                                      std::uint64_t messages_max) {
  ASSIGN_OR_RETURN(StreamProducer producer, ReadProducer(name));
  if (producer.messages == 0) return collection().Damaged("the record of a producer is missing");
  RETURN_IF_ERROR(Unfile(producer));
  expiry_bytes_ += name.size();
  std::uint64_t deleted = 0;
  for (; producer.messages > 0; ++deleted) {
    ASSIGN_OR_RETURN(const ProducerMessage oldest, ReadOldest(producer));
    if (deleted == messages_max || expiry_bytes_ > kExpiryBytesMax ||
        ExpiryOf(oldest.added_at_ms) > now_ms) {
      RETURN_IF_ERROR(File(producer, oldest.added_at_ms));
      RETURN_IF_ERROR(PutProducer(producer));
      return deleted;
    }
    expiry_bytes_ += name.size() + oldest.name.size();
    RETURN_IF_ERROR(ForgetOldest(producer, oldest));
  }
  RETURN_IF_ERROR(collection().records().Delete(KeyOf(Section::kProducers).append(name)));
  return deleted;
}

Status StreamProducers::Expire(std::uint64_t now_ms, std::uint64_t steps) {
  if (empty() || ExpiryOf(summary().earliest_ms) > now_ms) return OkStatus();
  // A scan must not meet the producers that are filed again, so it only collects them. It takes
  // one more than the limits allow, which gives the new earliest time.
  std::size_t bytes = 0;
  std::vector<std::pair<std::uint64_t, std::string>> filed;
  const std::string from = KeyOfTime("", summary().earliest_ms);
  const auto collect = [&](const Record& record) -> Result<bool> {
    if (record.key.size() < from.size())
      return collection().Damaged("a producer's key is malformed");
    RETURN_IF_ERROR(collection().records().Hold(2 * sizeof filed.front() + record.key.size()));
    const std::uint64_t ms = ReadBigEndian(record.key.substr(from.size() - sizeof(std::uint64_t)));
    filed.emplace_back(ms, record.key.substr(from.size()));
    if (filed.size() > steps || bytes > kExpiryBytesMax) return false;
    bytes += filed.back().second.size();
    return ExpiryOf(ms) <= now_ms;
  };
  RETURN_IF_ERROR(collection().records().Scan(from, collection().EndOf(Part::kProducers),
                                              ScanOrder::kForward, collect));
  if (filed.empty()) return collection().Damaged("its producers are missing");
  // Each producer that remains lowers this bound again.
  summary().earliest_ms = UINT64_MAX;
  for (const auto& [ms, name] : filed) {
    if (steps == 0 || expiry_bytes_ > kExpiryBytesMax || ExpiryOf(ms) > now_ms) {
      summary().earliest_ms = std::min(summary().earliest_ms, ms);
      break;
    }
    ASSIGN_OR_RETURN(const std::uint64_t deleted, ExpireProducer(name, now_ms, steps));
    steps -= std::max<std::uint64_t>(deleted, 1);
  }
  return OkStatus();
}

Status StreamProducers::CleanUp(std::uint64_t now_ms) {
  if (!empty() && ExpiryOf(summary().earliest_ms) <= now_ms) {
    RETURN_IF_ERROR(Expire(now_ms, stream_.limits_.expired_messages));
    RETURN_IF_ERROR(stream_.Save());
  }
  return ScheduleCleanup();
}

// The time is rounded up, so that the messages of one second share a request.
Status StreamProducers::ScheduleCleanup() const {
  if (empty()) return OkStatus();
  return collection().ScheduleCleanup(RoundUp(ExpiryOf(summary().earliest_ms), kMsPerSecond));
}

Status StreamProducers::ShiftTimes(const std::function<std::uint64_t(std::uint64_t)>& shifted) {
  if (empty()) return OkStatus();
  summary().earliest_ms = shifted(summary().earliest_ms);
  RETURN_IF_ERROR(Visit([&](StreamProducer producer) -> Result<bool> {
    std::uint64_t number = producer.first_number;
    RETURN_IF_ERROR(VisitMessages(producer, [&](ProducerMessage message) -> Result<bool> {
      message.added_at_ms = shifted(message.added_at_ms);
      RETURN_IF_ERROR(PutNumbered(producer.name, number++, message));
      return true;
    }));
    RETURN_IF_ERROR(Unfile(producer));
    RETURN_IF_ERROR(File(producer, shifted(producer.filed_at_ms)));
    RETURN_IF_ERROR(PutProducer(producer));
    return true;
  }));
  return ScheduleCleanup();
}

// ---- reading everything -------------------------------------------------------------------------

Status StreamProducers::Visit(const Visitor& visit) const {
  if (empty()) return OkStatus();
  const std::string prefix = KeyOf(Section::kProducers);
  return collection().records().Scan(
      prefix, KeyOf(Section::kByTime), ScanOrder::kForward,
      [&](const Record& record) -> Result<bool> {
        ASSIGN_OR_RETURN(
            const StreamProducer producer,
            DecodeProducer(collection(), record.key.substr(prefix.size()), record.value));
        return visit(producer);
      });
}

Status StreamProducers::VisitMessages(const StreamProducer& producer,
                                      const MessageVisitor& visit) const {
  return collection().records().Scan(
      KeyOfNumber(producer.name, producer.first_number),
      KeyOfNumber(producer.name, producer.first_number + producer.messages), ScanOrder::kForward,
      [&](const Record& record) -> Result<bool> {
        ASSIGN_OR_RETURN(const ProducerMessage message,
                         DecodeProducerMessage(collection(), record.value));
        return visit(message);
      });
}

Result<std::uint64_t> StreamProducers::Check() const {
  if (!stream_.producers_) return std::uint64_t{0};
  const Error damaged = collection().Damaged("the records of its producers contradict each other");
  std::uint64_t producers = 0;
  std::uint64_t messages = 0;
  RETURN_IF_ERROR(Visit([&](const StreamProducer& producer) -> Result<bool> {
    const std::uint64_t expected = messages + producer.messages;
    RETURN_IF_ERROR(VisitMessages(producer, [&](const ProducerMessage& message) -> Result<bool> {
      ASSIGN_OR_RETURN(const std::optional<StreamId> id, ReadId(producer.name, message.name));
      if (id != message.id) return damaged;
      ++messages;
      return true;
    }));
    std::string value;
    ASSIGN_OR_RETURN(
        const bool is_filed,
        collection().records().Get(KeyOfTime(producer.name, producer.filed_at_ms), value));
    if (!is_filed || !value.empty() || producer.filed_at_ms < summary().earliest_ms ||
        messages != expected || producer.messages > summary().settings.messages_max)
      return damaged;
    ++producers;
    return true;
  }));
  if (producers != summary().producers || messages != summary().messages) return damaged;
  return 2 * (producers + messages);
}

}  // namespace beachdb::types
