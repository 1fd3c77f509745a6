// The cursors of FT.AGGREGATE that one replica holds between their pages. A cursor belongs to a
// user and not to a connection, because clients read it through a pool. Each user has its own IDs.
//
// Thread safety: thread-safe. All times are in monotonic nanoseconds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/mutex.h"
#include "service/auth/users.h"
#include "service/evaluator.h"

namespace beachdb::service {

// A subclass holds the paused query.
struct QueryCursor {
  virtual ~QueryCursor() = default;

  UserRef user;  // with the rights that it had when the query began
  int database = 0;
  std::string index;
  ReadPoint point;
  std::int64_t id = 0;  // It is 0 until the table has chosen one.
  std::uint64_t expires_at = 0;
};

class QueryCursors {
 public:
  static constexpr std::size_t kCursorsOfUserMax = 1024;

  // Stores a cursor, and returns its positive ID. A cursor without an ID gets one that depends on
  // the random `seed`, or an error if its user has too many cursors.
  Result<std::int64_t> Put(std::unique_ptr<QueryCursor> cursor, std::uint64_t seed) EXCLUDES(mu_);
  // Removes a cursor and returns it. Returns null if the user has no such cursor on this index.
  std::unique_ptr<QueryCursor> Take(const User& user, int database, std::string_view index,
                                    std::int64_t id) EXCLUDES(mu_);
  // Closes the cursors that have expired by `now`, and those of any database but `current`.
  void CloseUnused(std::uint64_t now, const Db* current) EXCLUDES(mu_);

  struct Counts {
    std::int64_t all = 0;
    std::int64_t of_index = 0;
  };
  // Counts the cursors of one user.
  Counts Count(const User& user, int database, std::string_view index) const EXCLUDES(mu_);
  bool empty() const EXCLUDES(mu_);

 private:
  using CursorsById = std::map<std::int64_t, std::unique_ptr<QueryCursor>>;

  mutable Mutex mu_;
  std::map<std::string, CursorsById, std::less<>> by_user_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
