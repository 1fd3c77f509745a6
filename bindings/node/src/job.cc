#include "job.h"

namespace beachdb::addon {

Job::Job(const Js& js, std::shared_ptr<Store> store, Work work)
    : env_(js.env()), store_(std::move(store)), work_(std::move(work)) {
  js.Check(napi_create_async_work(env_, nullptr, js.Bytes("beachdb", Format::kUtf8), Execute,
                                  Complete, this, &handle_));
}

Job::~Job() { napi_delete_async_work(env_, handle_); }

Job& Job::Start(const Js& js, std::shared_ptr<Store> store, Work work) {
  Job* job = std::make_unique<Job>(js, std::move(store), std::move(work)).release();
  job->Queue();
  return *job;
}

Job& Job::StartLast(const Js& js, std::shared_ptr<Store> store, Work work) {
  Job* job = std::make_unique<Job>(js, std::move(store), std::move(work)).release();
  job->store_->closing = job;
  QueueLastIfIdle(*job->store_);
  return *job;
}

napi_value Job::Promise(const Js& js) {
  napi_value promise = nullptr;
  js.Check(napi_create_promise(env_, &deferred_, &promise));
  return promise;
}

void Job::Queue() {
  if (store_ != nullptr) ++store_->jobs;
  napi_queue_async_work(env_, handle_);  // fails only for null arguments
}

void Job::QueueLastIfIdle(Store& store) {
  if (store.jobs > 0 || store.closing == nullptr) return;
  store.writer.reset();
  store.feeds.Clear();
  store.cursors.Clear();
  store.transactions.Clear();
  store.snapshots.Clear();
  std::exchange(store.closing, nullptr)->Queue();
}

void Job::Execute(napi_env /*env*/, void* data) {
  Job& job = *static_cast<Job*>(data);
  try {
    job.reply_ = job.work_();
  } catch (...) {
    job.thrown_ = std::current_exception();
  }
}

void Job::Complete(napi_env env, napi_status /*status*/, void* data) {
  std::unique_ptr<Job> job(static_cast<Job*>(data));
  const std::shared_ptr<Store> store = job->store_;
  if (job->deferred_ != nullptr) job->Settle(Js(env));
  job.reset();
  if (store == nullptr) return;
  --store->jobs;
  QueueLastIfIdle(*store);
}

// The Node-API calls in this function fail if the thread is being terminated. No JavaScript runs
// after that, so the promise can stay pending.
void Job::Settle(const Js& js) {
  try {
    if (thrown_) std::rethrow_exception(thrown_);
    napi_resolve_deferred(env_, deferred_, reply_ ? reply_(js) : js.Undefined());
  } catch (...) {
    const Failure failure = ToFailure(std::current_exception());
    try {
      napi_reject_deferred(env_, deferred_, js.TakeException(failure));
    } catch (const Failure&) {
      return;
    }
  }
}

napi_value RunWithDb(const Js& js, const Arguments& args, std::function<Job::Reply(Db&)> work) {
  const std::shared_ptr<Store>& store = FindStore(js, args);
  return RunOnPool(js, store, [&db = store->db, work = std::move(work)] { return work(db); });
}

Job::Reply ReplyWithText(std::string text) {
  return [text = std::move(text)](const Js& js) { return js.Bytes(text, Format::kUtf8); };
}

Job::Reply ReplyWithStatus(const Status& status) {
  Require(status);
  return {};
}

}  // namespace beachdb::addon
