// Connects a DigestFeed on a real Raft log to a DigestSubscription, through queues that the tests
// can delay and cut. BEACHDB_SEED=<s> sets the seed of the random test.
#include "replication/observers/digest_feed.h"

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <gmock/gmock.h>

#include "base/random.h"
#include "io/environment_over.h"
#include "replication/observers/digest_entry.h"
#include "replication/observers/digest_subscription.h"
#include "service/notify/tracking.h"
#include "sim/fault_file_system.h"
#include "sim/sim_disk.h"
#include "tests/support/test_world.h"

namespace beachdb::cluster::digest_feed_test {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr NodeId kSource = 1;
constexpr NodeId kObserver = 2;
constexpr std::uint64_t kProcess = 77;

// An environment whose clock moves only when it is told to sleep.
class World final : public EnvironmentOver<FaultFileSystem>, public Clock {
 public:
  explicit World(SimDisk& disk) : EnvironmentOver(SystemEnvironment(), disk) {}
  Clock& clock() override { return *this; }
  std::uint64_t Seed() override { return 0x5eed; }
  std::uint64_t MonotonicNanos() override { return nanos_; }
  std::uint64_t WallMicros() override { return 0; }
  void SleepNanos(std::uint64_t nanos) override { nanos_ += nanos; }

 private:
  std::uint64_t nanos_ = kSecond;
};

class RecordingHost final : public service::Host {
 public:
  void Deliver(const std::shared_ptr<service::Broadcast>& broadcast) override {
    for (const auto& delivery : broadcast->deliveries) messages.push_back(delivery.message->text);
  }
  void Disconnect(std::uint64_t /*connection*/) override {}
  void EndWaits(std::uint64_t /*connection*/, service::WaitEnd /*why*/) override {}
  void WakeConnection(std::uint64_t /*connection*/) override {}
  void RedirectInvalidations(std::uint64_t /*connection*/,
                             std::vector<std::string> /*encoded*/) override {}
  void ResumePausedClients() override {}
  void Prefetch(service::PipelineRef /*pipeline*/) override {}
  void Submit(service::PipelineRef /*pipeline*/) override {}
  void WakeSequencer(service::Shard& /*shard*/) override {}
  void AskToStop() override {}
  service::ProcessUsage Usage() override { return {}; }

  std::vector<std::string> messages;
};

class StateView final : public LogView {
 public:
  std::uint64_t RequestBarrier() override { return shared.barriers.Request(); }
  bool HasPassed(std::uint64_t barrier) const override {
    return shared.barriers.HasPassed(barrier);
  }
  std::uint64_t NowMs() override { return shared.sequencer.applied_time_ms; }
  std::int64_t ClockLeadMs() override { return 0; }

  SharedState shared;
};

class DigestFeedTest : public ::testing::Test {
 protected:
  void SetUp() override {
    auto log = RaftLog::Open(world_, "/node/raft", {7, 2}, {.file_bytes = 64u << 10});
    ASSERT_TRUE(log.ok());
    log_ = *std::move(log);
    replica_.layout = Layout{.kinds = "hwwwwwwwwwwwwwww"};
    service_.channels.Add({.name = "news"}, 1);
    Apply({});
    feed_.emplace(source_, *log_);
    subscription_.SetSource(kSource);
    Exchange();
  }

  NodeContext ContextOf(NodeId id, service::Shard& shard, SharedState& shared) {
    return {service_,
            shard,
            net::PosixNetwork(),
            world_,
            shared,
            id,
            kProcess,
            {},
            kProtocolVersion,
            {[] {}, [] {}, {}}};
  }

  // Makes the source apply one entry.
  void Apply(Entry entry) {
    const std::uint64_t index = log_->last_index() + 1;
    entry.time_ms = 1000 + index;
    log_->Append({index, term_, EntryKind::kData, EncodeEntry(entry)}, index);
    ASSERT_TRUE(log_->Sync().ok());
    source_.shared.sequencer.applied_time_ms = entry.time_ms;
    source_.shared.sequencer.applied_index = index;
    source_.shared.barriers.NoteApplied(index);
  }
  void Publish(const std::string& text) { Apply({.messages = {{"news", text}}}); }
  void Put(std::string_view key) {
    WriteBatch batch;
    ASSERT_TRUE(batch.Put(key, "a value").ok());
    Apply({.batch = batch.bytes()});
  }

  void SendRequest() {
    if (const std::optional<Observe> request = subscription_.TakeRequest())
      feed_->OnObserve(kObserver, *request);
  }
  void SendDigests() {
    std::vector<OutgoingMessage> out;
    ASSERT_TRUE(feed_->Advance(out).ok());
    for (OutgoingMessage& message : out) in_transit_.push_back(std::move(message.bytes));
  }
  void ReceiveDigest() {
    const std::string bytes = std::move(in_transit_.front());
    in_transit_.pop_front();
    const std::optional<PeerMessage> message = DecodeMessage(bytes);
    ASSERT_TRUE(message.has_value());
    const auto& digest = std::get<Digest>(*message);
    if (subscription_.OnDigest(kSource, digest, bytes.size())) sealed_ = digest.sealed;
  }
  // Runs both ends until they have nothing more to say, without letting time pass.
  void Exchange() {
    for (bool is_busy = true; is_busy;) {
      SendRequest();
      SendDigests();
      is_busy = !in_transit_.empty();
      while (!in_transit_.empty()) ReceiveDigest();
    }
  }
  std::uint64_t position() const { return subscription_.position().value_or(LogPosition()).index; }

  SimDisk disk_;
  World world_{disk_};
  RecordingHost host_;
  const service::CommandTable commands_{{}};
  service::Settings settings_;
  const Logger::Sink sink_ = [](LogLevel /*level*/, std::string_view /*text*/) {};
  StateView source_view_;
  StateView observer_view_;
  service::Service service_{commands_, settings_, world_, observer_view_, host_, sink_};
  service::Shard replica_{service_, 2, "/node", source_view_, sink_};
  const NodeContext source_ = ContextOf(kSource, replica_, source_view_.shared);
  const NodeContext observer_ = ContextOf(kObserver, service_.shard(), observer_view_.shared);

  std::unique_ptr<RaftLog> log_;
  std::uint64_t term_ = 1;
  std::optional<DigestFeed> feed_;
  std::deque<std::string> in_transit_;
  service::FairQueue waiting_;
  std::vector<service::PipelineRef> answered_;
  StepOutput output_{&waiting_, &answered_, {}};
  ClientSide client_{observer_, output_};
  DigestSubscription subscription_{observer_, client_, LogPosition{1, 1}};
  std::optional<Digest::Sealed> sealed_;
};

// The slots of these keys are 3300, which shard 2 owns, and 15495, which it does not own.
constexpr std::string_view kOwnKey = "b";
constexpr std::string_view kForeignKey = "a";

TEST_F(DigestFeedTest, OnlyEntriesThatSomeoneAwaitsAreSentAtOnce) {
  Put(kOwnKey);
  Apply({.forwards = {{{kProcess, 1}, 1}}});
  Exchange();
  EXPECT_EQ(position(), 1);
  world_.SleepNanos(100 * kMillisecond);
  Exchange();
  EXPECT_EQ(position(), 3);
  EXPECT_EQ(observer_view_.NowMs(), 1003);

  Publish("hello");
  Exchange();
  EXPECT_THAT(host_.messages, ElementsAre("hello"));
  ++term_;
  Apply({});
  Exchange();
  EXPECT_EQ(subscription_.position(), (LogPosition{5, 2}));
}

TEST_F(DigestFeedTest, ABarrierPassesWithTheSourcesBarrierAndItsEntries) {
  const std::uint64_t barrier = observer_view_.RequestBarrier();
  Exchange();
  source_.shared.barriers.Confirm(source_.shared.barriers.requested(), 2);
  Exchange();
  EXPECT_FALSE(observer_view_.HasPassed(barrier));
  Put(kOwnKey);
  Exchange();
  EXPECT_TRUE(observer_view_.HasPassed(barrier));
  EXPECT_EQ(position(), 2);
}

TEST_F(DigestFeedTest, AFirstTrackingClientMissesNoKeyOfADigestInTransit) {
  service::Tracker tracker(1, /*broadcast=*/true);
  service_.tracking->Add(tracker, /*no_loop=*/false, {""});
  Put(kOwnKey);
  Put(kForeignKey);
  world_.SleepNanos(100 * kMillisecond);
  SendDigests();
  ReceiveDigest();
  Exchange();
  std::vector<std::string> keys;
  for (const auto& invalidation : service_.tracking->Take(tracker)) {
    for (const auto& [key, writer] : invalidation->keys) keys.push_back(key);
  }
  service_.tracking->Remove(tracker, {""});
  EXPECT_THAT(keys, ElementsAre(kOwnKey));
  EXPECT_EQ(service_.message_gaps, 0);
}

TEST_F(DigestFeedTest, NewNamesMissNothingOfAFilteredDigestInTransit) {
  service::Tracker tracker(1, /*broadcast=*/false);
  service_.tracking->Add(tracker, /*no_loop=*/false, {});
  Exchange();
  service_.channels.Add({.name = "other"}, 1);
  Apply({.messages = {{"other", "first"}, {"news", "second"}}});
  SendDigests();
  EXPECT_EQ(in_transit_.at(0).find("first"), std::string::npos);
  ReceiveDigest();
  Exchange();
  EXPECT_THAT(host_.messages, ElementsAre("first", "second"));

  service_.tracking->NoteRead(tracker, kOwnKey);
  Put(kOwnKey);
  Publish("third");
  SendDigests();
  ReceiveDigest();
  Exchange();
  EXPECT_EQ(service_.tracking->Take(tracker).size(), 1);
  service_.tracking->Remove(tracker, {});
}

TEST_F(DigestFeedTest, NamesThatChangeDuringEveryRoundTripDoNotStopTheDigests) {
  service_.channels.Add({.name = "before the first round"}, 1);
  for (std::size_t round = 0; round < 30; ++round) {
    Publish("hello");
    SendRequest();
    SendDigests();
    world_.SleepNanos(2 * kSecond);
    service_.channels.Add({.name = std::to_string(round)}, 1);
    while (!in_transit_.empty()) ReceiveDigest();
    ASSERT_GE(host_.messages.size(), round);
  }
}

TEST_F(DigestFeedTest, AReducedEntryHasNoValuesAndNoForwardsOfOthers) {
  WriteBatch batch;
  ASSERT_TRUE(batch.PutExpiringMs(kOwnKey, "secret", 5000).ok());
  ASSERT_TRUE(batch.Put(std::string(kStatePrefix) + "internal", "secret").ok());
  const Entry entry{.forwards = {{{kProcess + 1, 1}, 1, "secret"}}, .batch = batch.bytes()};
  EXPECT_EQ(*ReduceEntry(entry, {kProcess, false}, replica_), nullptr);
  const Payload reduced = *ReduceEntry(entry, {kProcess, true}, replica_);
  EXPECT_EQ(reduced->find("secret"), std::string::npos);
  WriteBatch expected;
  ASSERT_TRUE(expected.PutExpiringMs(kOwnKey, "", 5000).ok());
  EXPECT_EQ(DecodeReducedEntry(*reduced)->batch, expected.bytes());
  EXPECT_FALSE(DecodeReducedEntry(*EncodeEntry({.batch = "not a batch"})).ok());
}

TEST_F(DigestFeedTest, AnObserverThatDoesNotAcknowledgeGetsOneWindowAndTheRestLater) {
  const std::string text(256u << 10, 'm');
  constexpr std::size_t kMessages = 24;
  for (std::size_t i = 0; i < kMessages; ++i) {
    Publish(text);
    SendDigests();
  }
  EXPECT_EQ(in_transit_.size(), DigestFeed::kWindowBytes / text.size());
  Exchange();
  EXPECT_EQ(host_.messages.size(), kMessages);
}

TEST_F(DigestFeedTest, EntriesThatHaveLeftTheLogCountAsAGap) {
  feed_->OnLinkChange(kObserver);
  for (int i = 0; i < 8; ++i) Publish(std::string(32u << 10, 'm'));
  ASSERT_TRUE(log_->DropThrough(8).ok());
  ASSERT_GT(log_->base().index, 1);
  subscription_.OnLinkChange(kSource);
  Exchange();
  EXPECT_EQ(position(), 9);
  EXPECT_EQ(service_.message_gaps, 1);
  EXPECT_THAT(host_.messages, IsEmpty());
}

TEST_F(DigestFeedTest, NoDigestPassesTheSealWithoutNamingIt) {
  const Seal seal{*replica_.layout, 4, 5};
  Publish("last");
  replica_.sealed = true;
  Apply({.seal = seal});
  Exchange();
  EXPECT_EQ(position(), 1);
  source_.shared.sequencer.seal.Set(SealRecord{seal, 3});
  Exchange();
  EXPECT_THAT(host_.messages, ElementsAre("last"));
  EXPECT_EQ(sealed_.value_or(Digest::Sealed()).index, 3);
}

TEST_F(DigestFeedTest, EveryMessageArrivesOnceAndInOrderWhateverIsLost) {
  const std::uint64_t seed = SeedFromEnvironment(1);
  SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(seed));
  Random random(seed);
  std::vector<std::string> published;
  for (int step = 0; step < 3000; ++step) {
    if (random.OneIn(3)) Publish(published.emplace_back(std::to_string(step)));
    if (random.OneIn(3)) Put(kOwnKey);
    if (random.OneIn(100)) ++term_;
    if (random.OneIn(2)) SendRequest();
    if (random.OneIn(2)) SendDigests();
    if (!in_transit_.empty() && random.OneIn(2)) ReceiveDigest();
    if (!in_transit_.empty() && random.OneIn(20)) in_transit_.pop_front();
    if (random.OneIn(100)) feed_->OnLinkChange(kObserver);
    if (random.OneIn(100)) subscription_.OnLinkChange(kSource);
    world_.SleepNanos(random.Uniform(20 * kMillisecond));
  }
  for (int second = 0; second < 3; ++second) {
    world_.SleepNanos(kSecond);
    Exchange();
  }
  EXPECT_EQ(host_.messages, published);
  EXPECT_EQ(position(), log_->last_index());
  EXPECT_EQ(service_.message_gaps, 0);
}

}  // namespace
}  // namespace beachdb::cluster::digest_feed_test
