// A Job runs a function on libuv's thread pool, and then settles a promise with the result.
//
// Lifetime: a job destroys itself on the JavaScript thread after it has settled its promise. Node
// waits for all jobs before it lets a thread exit.
#pragma once

#include <exception>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "addon.h"
#include "js.h"

namespace beachdb::addon {

class Job {
 public:
  // A Reply runs on the JavaScript thread, and returns the value of the promise. An empty Reply
  // stands for undefined.
  using Reply = std::function<napi_value(const Js&)>;

  // Work runs on the pool. If it throws, the promise is rejected.
  using Work = std::function<Reply()>;

  // Queues `work`. The database `store`, which may be nullptr, stays open until the job has ended.
  static Job& Start(const Js& js, std::shared_ptr<Store> store, Work work);

  // Queues `work` after all other jobs of `store` have ended and its handles have been destroyed.
  // REQUIRES: no further job is started for `store`.
  static Job& StartLast(const Js& js, std::shared_ptr<Store> store, Work work);

  // Returns the promise for the result. If this function is never called, the result is discarded.
  // REQUIRES: the job has not ended, and this function has not been called before.
  napi_value Promise(const Js& js);

  Job(const Js& js, std::shared_ptr<Store> store, Work work);
  Job(const Job&) = delete;
  Job& operator=(const Job&) = delete;
  ~Job();

 private:
  static void Execute(napi_env env, void* data);
  static void Complete(napi_env env, napi_status status, void* data);
  static void QueueLastIfIdle(Store& store);
  void Queue();
  void Settle(const Js& js);

  napi_env env_;
  std::shared_ptr<Store> store_;  // declared before the functions, whose captures may use it
  Work work_;
  Reply reply_;
  std::exception_ptr thrown_;
  napi_async_work handle_ = nullptr;
  napi_deferred deferred_ = nullptr;
};

// Runs `work` on the pool, and returns a promise for its result.
inline napi_value RunOnPool(const Js& js, std::shared_ptr<Store> store, Job::Work work) {
  return Job::Start(js, std::move(store), std::move(work)).Promise(js);
}

// Works like RunOnPool, and passes `work` the database that the first argument names.
napi_value RunWithDb(const Js& js, const Arguments& args, std::function<Job::Reply(Db&)> work);

Job::Reply ReplyWithText(std::string text);

// Replies with undefined, or throws Failure if `status` is an error.
Job::Reply ReplyWithStatus(const Status& status);

}  // namespace beachdb::addon
