#include "types/stream/stream_producers.h"

#include <algorithm>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "tests/support/campaign_seeds.h"
#include "types/memory_records_test_util.h"

namespace beachdb::types {
namespace {

// Compares a stream's producers with lists that forget each message exactly in time.
class ProducersModel {
 public:
  explicit ProducersModel(std::uint64_t seed) : random_(seed) {}

  void Step() {
    now_ms_ += 100 * random_.Uniform(random_.OneIn(30) ? 30 : 2);
    if (random_.OneIn(10)) Sweep();
    Stream stream = Open();
    StreamProducers producers(stream);
    if (random_.OneIn(60)) {
      const ProducerSettings wanted{1 + random_.Uniform(2), 2 + random_.Uniform(2)};
      if (std::exchange(settings_, wanted) != wanted) lists_.clear();
    }
    ASSERT_TRUE(producers.Configure(settings_).ok());
    if (random_.OneIn(40)) SetClockBack(producers);
    if (random_.OneIn(8)) {
      ASSERT_TRUE(producers.Expire(now_ms_, 1 + random_.Uniform(3)).ok());
    }
    Send(producers, std::string(1 + random_.Uniform(5), 'a'),
         std::string(1 + random_.Uniform(5), 'a'));
    ASSERT_TRUE(stream.Save().ok());
    ASSERT_EQ(CheckStream(Open().collection()).ToString(), "ok");
  }

  void ExpectNoRecordsOnceAllProducersHaveLeft() {
    now_ms_ += (settings_.duration_seconds + 1) * 1000;
    while (!testing::Test::HasFailure() && Sweep()) {
    }
    EXPECT_FALSE(records_.all.lower_bound(kBodyPrefix)->first.starts_with(kBodyPrefix));
  }

 private:
  Stream Open() {
    return Stream::Open(records_.Open("s", Type::kStream).value(), {.expired_messages = 2}).value();
  }
  // Runs one step like the sweeper, and returns false if none is due.
  bool Sweep() {
    const auto request = records_.all.lower_bound(kCleanupPrefix);
    if (request == records_.all.end() || request->first >= CleanupKey(now_ms_ + 1, 0)) return false;
    records_.all.erase(request);
    Stream stream = Open();
    EXPECT_EQ(StreamProducers(stream).CleanUp(now_ms_).ToString(), "ok");
    return true;
  }
  void SetClockBack(StreamProducers& producers) {
    constexpr std::uint64_t kShiftMs = 60'000;
    ASSERT_TRUE(producers.ShiftTimes([](std::uint64_t ms) { return ms - kShiftMs; }).ok());
    now_ms_ -= kShiftMs;
    for (auto& [producer, list] : lists_) {
      for (ProducerMessage& message : list) message.added_at_ms -= kShiftMs;
    }
  }
  void Send(StreamProducers& producers, const std::string& producer, const std::string& name) {
    std::deque<ProducerMessage>& list = lists_[producer];
    std::erase_if(list, [&](const ProducerMessage& message) {
      return message.added_at_ms + settings_.duration_seconds * 1000 <= now_ms_;
    });
    const auto known = std::find_if(list.begin(), list.end(),
                                    [&](const auto& message) { return message.name == name; });
    ASSERT_EQ(producers.Find(producer, name, now_ms_).value().value_or(kMinStreamId),
              known == list.end() ? kMinStreamId : known->id);
    if (known != list.end()) {
      // A replayed command adds a message that its source had forgotten.
      if (!random_.OneIn(5)) return;
      list.erase(list.begin(), known + 1);
    }
    list.push_back({name, {now_ms_, ++sequence_}});
    ASSERT_TRUE(producers.Add(producer, list.back()).ok());
    if (list.size() > settings_.messages_max) list.pop_front();
  }

  Random random_;
  MemoryRecords records_{1};
  ProducerSettings settings_{2, 3};
  std::map<std::string, std::deque<ProducerMessage>> lists_;
  std::uint64_t now_ms_ = 1'000'000'000;
  std::uint64_t sequence_ = 0;
};

TEST(StreamProducersTest, DuplicatesAndExpiryMatchAModel) {
  for (CampaignSeeds seeds(4); const auto seed = seeds.Next();) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    ProducersModel model(*seed);
    for (int step = 1; step <= 400 && !HasFailure(); ++step) {
      model.Step();
      if (step % 100 == 0) model.ExpectNoRecordsOnceAllProducersHaveLeft();
    }
  }
}

}  // namespace
}  // namespace beachdb::types
