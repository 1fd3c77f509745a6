// A Connection owns an open Db, and makes it safe to close at any time and from any thread.
//
// The GIL guards all fields of the classes in this folder. These rules keep a call from using a Db
// that another thread closes:
//
//   1. A call uses the Db without the GIL only inside Connection::Call. Close rejects new calls,
//      and then waits for the running ones.
//   2. Outside Connection::Call, a thread must not run Python code while it uses the Db or holds a
//      pinned value or a snapshot. Python code can close the database or release the GIL. Note that
//      creating a tuple, a list or an exception can run finalizers.
//   3. Every object that keeps a part of the engine between calls is a Dependent. Close releases
//      those parts before it closes the Db.
//   4. A forked child never uses or closes an inherited Db, and never waits for inherited calls.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <new>
#include <unordered_set>
#include <utility>

#include "beachdb/db.h"
#include "gil.h"

namespace beachdb::python {

class Dependent;

class Connection : public std::enable_shared_from_this<Connection> {
 public:
  explicit Connection(Db db);
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  // Closes the database if it is still open. Db's destructor prints any error.
  ~Connection();

  // Registers the fork handler. Call it once, when the module is imported.
  static void DetectForks();

  // Returns true if this process is a forked child of the process that opened the database.
  bool inherited() const { return forks_at_open_ != forks_; }
  bool closed() const { return closed_ || inherited(); }

  // Raises ClosedError if the database is closed or inherited.
  void CheckOpen() const {
    if (closed()) [[unlikely]]
      RaiseWhyClosed();
  }

  // Returns the Db for a call that never waits, or raises ClosedError. See rule 2.
  Db& db() {
    CheckOpen();
    return *db_;
  }

  // Calls `function(Db&)` without the GIL and returns its result, or raises ClosedError. The Db
  // stays open until the caller next runs Python code.
  template <typename Function>
  auto Call(Function function) {
    Db& open = db();
    const CallCount::Scope call(calls_);
    const GilRelease release;
    return function(open);
  }

  // Waits for the running calls, releases all dependents and closes the database. If another thread
  // is already closing the database, this call waits for that thread.
  void Close();

 private:
  friend class Dependent;
  [[noreturn]] void RaiseWhyClosed() const;

  // The number of forks between the process that imported the module and this process.
  static inline std::uint64_t forks_ = 0;

  std::unique_ptr<Db> db_;
  std::uint64_t forks_at_open_ = forks_;
  bool closed_ = false;
  CallCount calls_;
  std::unordered_set<Dependent*> dependents_;
};

// Discards `object` without running its destructor. A forked child does this with the objects that
// another thread of the parent may have been changing during the fork.
template <typename T>
void Abandon(T object) {
  alignas(T) std::array<std::byte, sizeof(T)> storage{};
  new (storage.data()) T(std::move(object));
}

// The base class of the objects that keep a part of the engine, such as an iterator or a snapshot.
// A dependent keeps the database open until Connection::Close is called.
class Dependent {
 public:
  explicit Dependent(std::shared_ptr<Connection> connection) : connection_(std::move(connection)) {
    connection_->dependents_.insert(this);
  }
  Dependent(const Dependent&) = delete;
  Dependent& operator=(const Dependent&) = delete;
  virtual ~Dependent() { connection_->dependents_.erase(this); }

  // Destroys the parts of the engine that this object keeps. It must not run Python code.
  virtual void Release() = 0;

  const std::shared_ptr<Connection>& connection() const { return connection_; }

 private:
  std::shared_ptr<Connection> connection_;
};

}  // namespace beachdb::python
