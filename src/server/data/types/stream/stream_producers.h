// The messages that idempotent producers have recently added to a stream. A producer gives each
// message a name, which Redis calls its idempotent ID. A message is remembered even if its entry is
// removed. See docs/internals/formats/collections-stream.md.
//
// Invariants:
//   1. A message has two records: one under its name, and one under its number. The numbers of a
//      producer are consecutive, and its messages are forgotten in that order.
//   2. A producer has a record exactly while it has messages. It is then also filed under the time
//      of its oldest message, or of one that it has forgotten since.
//   3. While there are producers, a cleanup is scheduled no later than for the earliest such time.
//
// One object expires messages only until their IDs add up to kExpiryBytesMax, so use a new one for
// each command or step of the cleanup.
//
// Call Stream::Save after any change. Lifetime: the stream must outlive this object.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "types/stream/stream.h"

namespace beachdb::types {

struct StreamProducer {
  std::string name;
  std::uint64_t first_number = 0;
  std::uint64_t messages = 0;
  std::uint64_t filed_at_ms = 0;
};

struct ProducerMessage {
  std::string name;
  StreamId id;
  std::uint64_t added_at_ms = id.ms;  // Only ShiftTimes makes it differ from the time in the ID.
};

class StreamProducers {
 public:
  // Each visitor returns whether to continue.
  using Visitor = std::function<Result<bool>(const StreamProducer&)>;
  using MessageVisitor = std::function<Result<bool>(const ProducerMessage&)>;

  explicit StreamProducers(Stream& stream) : stream_(stream) {}

  // Stores the settings. If they differ from the former ones, all messages are forgotten.
  // REQUIRES: settings.is_valid().
  Status Configure(const ProducerSettings& settings);

  // The next four functions REQUIRE that the stream has settings.
  //
  // Returns the ID of the entry that a message has become, unless the message is unknown. It first
  // deletes expired messages of the producer, if this may be one of them.
  Result<std::optional<StreamId>> Find(std::string_view producer_name, std::string_view name,
                                       std::uint64_t now_ms);
  // Remembers a message, and forgets the producer's oldest if there are too many. If the name is
  // known, it first forgets that message and all older ones.
  Status Add(std::string_view producer_name, const ProducerMessage& message);
  void CountMessages(std::uint64_t added, std::uint64_t duplicates);
  // Deletes expired messages, in at most about `steps` steps of one message or producer each.
  Status Expire(std::uint64_t now_ms, std::uint64_t steps);

  // Deletes a bounded number of expired messages, saves the stream, and schedules the next step.
  Status CleanUp(std::uint64_t now_ms);
  // Requests the cleanup of invariant 3 again.
  Status ScheduleCleanup() const;
  // Replaces each time by its image under `shifted`, which must keep their order.
  Status ShiftTimes(const std::function<std::uint64_t(std::uint64_t)>& shifted);

  // Visits the producers in the order of their names.
  Status Visit(const Visitor& visit) const;
  // Visits the messages from the oldest on, including the expired ones that are still stored.
  Status VisitMessages(const StreamProducer& producer, const MessageVisitor& visit) const;
  // Checks invariants 1 and 2, and returns the number of records.
  Result<std::uint64_t> Check() const;

 private:
  // The letters that follow Part::kProducers in a key.
  enum class Section : char { kByName = 'm', kByNumber = 'n', kProducers = 'p', kByTime = 't' };

  static constexpr std::size_t kExpiryBytesMax = 256u << 10;

  Collection& collection() const { return stream_.collection_; }
  ProducerSummary& summary() const { return *stream_.producers_; }
  bool empty() const { return !stream_.producers_ || summary().producers == 0; }
  std::uint64_t ExpiryOf(std::uint64_t added_at_ms) const;
  std::string KeyOf(Section section) const;
  std::string KeyOfName(std::string_view producer, std::string_view name) const;
  std::string KeyOfNumber(std::string_view producer, std::uint64_t number) const;
  std::string KeyOfTime(std::string_view producer, std::uint64_t ms) const;

  Result<StreamProducer> ReadProducer(std::string_view name) const;
  Result<std::optional<StreamId>> ReadId(std::string_view producer, std::string_view name) const;
  Result<ProducerMessage> ReadOldest(const StreamProducer& producer) const;
  Status PutProducer(const StreamProducer& producer);
  Status PutNumbered(std::string_view producer, std::uint64_t number,
                     const ProducerMessage& message);
  Status ForgetOldest(StreamProducer& producer, const ProducerMessage& oldest);
  Status File(StreamProducer& producer, std::uint64_t ms);
  Status Unfile(const StreamProducer& producer);
  Result<std::uint64_t> ExpireProducer(std::string_view name, std::uint64_t now_ms,
                                       std::uint64_t messages_max);

  Stream& stream_;
  std::size_t expiry_bytes_ = 0;
};

}  // namespace beachdb::types
