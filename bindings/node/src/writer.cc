// Passes groups of writes to the pool. A write can wait for the disk even if it asks for no sync,
// so it never runs on the JavaScript thread.
//
// Waking a thread takes much longer than a small buffered write. When such writes follow each other
// closely, the two threads therefore poll for a few microseconds instead of sleeping, and one job
// (a session) commits many groups. Polling is suspended when it fails, as it does without an idle
// processor.
//
//   state      owner of the group   next state and its cause
//   kPolled    the job              kWaiting: the job has committed the group (Session::Run)
//                                   kDetached: JavaScript has stopped polling (Session::Await)
//   kWaiting   JavaScript           kPolled or kDetached: there is a new group (Session::Resume)
//                                   kEnded: the job has stopped polling (Session::Run)
//   kDetached  the job              none: the job commits the group, ends, and settles a promise
//   kEnded     JavaScript           none
#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <unordered_map>

#include "addon.h"
#include "job.h"
#include "write_group.h"

namespace beachdb::addon {
namespace {

using PollClock = std::chrono::steady_clock;

constexpr std::chrono::microseconds kPollForResult{100};  // includes the time to wake the job
constexpr std::chrono::microseconds kPollForGroup{50};
constexpr std::size_t kPolledBytesMax = 4096;
constexpr int kPollFailuresMax = 10;  // After n failures in a row, 2^n - 1 groups are not polled.

class Session {
 public:
  enum class State : std::uint8_t { kPolled, kWaiting, kDetached, kEnded };

  explicit Session(State state) : state_(state) {}

  // Commits groups until the session is detached or no further group arrives. Runs on the pool.
  void Run(Db& db) {
    do group.Commit(db);
    while (Change(State::kPolled, State::kWaiting) &&
           !ChangeAfter(kPollForGroup, State::kWaiting, State::kEnded));
  }

  bool waiting() const { return state_.load() == State::kWaiting; }

  // Passes the group to the job. Returns false if the job has stopped waiting.
  bool Resume(State state) { return Change(State::kWaiting, state); }

  // Returns true if the job commits the group in time. Otherwise it detaches the session.
  bool Await() { return !ChangeAfter(kPollForResult, State::kPolled, State::kDetached); }

  WriteGroup group;
  Job* job = nullptr;  // valid while the job owns the group

 private:
  bool Change(State from, State to) { return state_.compare_exchange_strong(from, to); }

  // Changes the state and returns true, unless the other thread changes it within `timeout`.
  bool ChangeAfter(std::chrono::microseconds timeout, State from, State to) {
    const PollClock::time_point deadline = PollClock::now() + timeout;
    while (state_.load() == from) {
      if (PollClock::now() >= deadline) return Change(from, to);
    }
    return false;
  }

  std::atomic<State> state_;
};

// Adds the objects that `numbers` names to `found`. `numbers` is an array or undefined.
template <typename T>
void FindAll(const Js& js, napi_value numbers, const Handles<T>& handles,
             std::unordered_map<std::uint32_t, std::shared_ptr<T>>& found) {
  if (js.IsUndefined(numbers)) return;
  for (std::uint32_t i = 0; i < js.Length(numbers); ++i) {
    const std::uint32_t number = js.ToUint32(js.Element(numbers, i));
    found[number] = handles.Find(number);
  }
}

void FillGroup(const Js& js, const Arguments& args, const Store& store, WriteGroup& group) {
  group.encoded = js.View(args[1]).substr(0, js.ToUint64(args[2]));
  FindAll(js, args[4], store.snapshots, group.snapshots);
  FindAll(js, args[5], store.transactions, group.transactions);
}

}  // namespace

class Writer {
 public:
  // Returns the outcomes of the group (see WriteGroup::Outcomes), or a promise for them.
  napi_value Write(const Js& js, const Arguments& args, const std::shared_ptr<Store>& store) {
    const bool synced = js.ToBoolean(args[3]);
    const std::shared_ptr<Session> previous = session_.lock();
    const bool resumable = previous != nullptr && previous->waiting();
    const bool poll = !synced && js.ToUint64(args[2]) <= kPolledBytesMax && ShouldPoll(resumable);
    const std::shared_ptr<Session> session =
        Submit(js, args, store, poll ? Session::State::kPolled : Session::State::kDetached);
    polled_ = poll && session->Await();
    if (!polled_) {
      if (poll) SuspendPolling();
      return session->job->Promise(js);
    }
    if (session == previous) poll_failures_ = 0;
    last_result_ = PollClock::now();
    return session->group.Outcomes(js);
  }

 private:
  bool ShouldPoll(bool resumable) {
    if (unpolled_ > 0) {
      --unpolled_;
      return false;
    }
    // If the job has polled in vain, it may have taken the processor from this thread to do so.
    if (polled_ && !resumable) {
      SuspendPolling();
      return false;
    }
    return PollClock::now() - last_result_ < kPollForGroup;
  }

  void SuspendPolling() {
    poll_failures_ = std::min(poll_failures_ + 1, kPollFailuresMax);
    unpolled_ = (1 << poll_failures_) - 1;
  }

  // Passes the group to the waiting session, or else to a new one, and returns that session.
  std::shared_ptr<Session> Submit(const Js& js, const Arguments& args,
                                  const std::shared_ptr<Store>& store, Session::State state) {
    std::shared_ptr<Session> session = session_.lock();
    if (session != nullptr && session->waiting()) {
      FillGroup(js, args, *store, session->group);
      if (session->Resume(state)) return session;
    }
    session = std::make_shared<Session>(state);
    FillGroup(js, args, *store, session->group);
    session->job = &Job::Start(js, store, [this, session, &db = store->db]() -> Job::Reply {
      session->Run(db);
      return [this, session](const Js& reply) {
        last_result_ = PollClock::now();
        return session->group.Outcomes(reply);
      };
    });
    session_ = session;
    return session;
  }

  std::weak_ptr<Session> session_;
  PollClock::time_point last_result_;
  bool polled_ = false;  // true if the last result arrived while this thread was polling
  int poll_failures_ = 0;
  int unpolled_ = 0;  // the number of groups that are submitted before polling is tried again
};

napi_value Write(const Js& js, const Arguments& args) {
  const std::shared_ptr<Store> store = FindStore(js, args);
  if (store->writer == nullptr) store->writer = std::make_shared<Writer>();
  return store->writer->Write(js, args, store);
}

}  // namespace beachdb::addon
