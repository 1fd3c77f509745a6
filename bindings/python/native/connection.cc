#include "connection.h"

#include <pthread.h>

#include <new>

#include "errors.h"

namespace beachdb::python {

Connection::Connection(Db db) : db_(std::make_unique<Db>(std::move(db))) {
  db_->RefuseMarkedValues();
}

Connection::~Connection() {
  // In a forked child, Db's destructor leaves the parent's database untouched.
  if (db_ != nullptr) WithoutGil([&] { db_.reset(); });
}

void Connection::DetectForks() {
  if (::pthread_atfork(nullptr, nullptr, [] { ++forks_; }) != 0) throw std::bad_alloc();
}

void Connection::RaiseWhyClosed() const {
  RaiseClosed(closed_ ? "the database is closed: open it again"
                      : "this process was forked after it opened the database: open the database "
                        "after the fork");
}

void Connection::Close() {
  closed_ = true;
  // If the calls cannot finish, the process is about to end. The WAL holds all acknowledged writes.
  if (inherited() || !calls_.WaitUntilIdle() || db_ == nullptr) return;
  for (Dependent* dependent : dependents_) dependent->Release();
  Status status;
  {
    const CallCount::Scope call(calls_);
    status = WithoutGil([db = std::move(db_)]() mutable { return std::exchange(db, {})->Close(); });
  }
  Check(status);
}

}  // namespace beachdb::python
