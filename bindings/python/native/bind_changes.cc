// Defines the Python class Feed, and the functions for the positions of the change feed.
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <nanobind/nanobind.h>
#include <nanobind/stl/unique_ptr.h>

#include "beachdb/db.h"
#include "bind.h"
#include "bytes.h"
#include "connection.h"
#include "errors.h"
#include "gil.h"
#include "reader.h"

namespace beachdb::python {
namespace {

namespace nb = nanobind;

// Wraps a ChangeFeed under the rules in connection.h. All methods require the GIL.
class Feed : public Dependent {
 public:
  Feed(Connection& owner, const ChangePosition& after) : Dependent(owner.shared_from_this()) {
    feed_ = ValueOf(owner.Call([&](Db& db) { return db.NewChangeFeed(after); }));
  }

  // Waits up to `timeout_ms` for the next batch. Returns its position and a list with one tuple
  // (kind, key, value, expires_at_ms) for each change, or None if there is no batch. Signals and
  // Connection::Close wait for this call, so the timeout must be short.
  nb::object Poll(std::uint64_t timeout_ms) {
    if (closed_) return nb::none();
    connection()->CheckOpen();
    if (!polls_.idle()) {
      Raise(Error(Code::kBusy, "another thread is reading this feed: give each thread its own"));
    }
    if (!ValueOf(Next(timeout_ms))) return nb::none();
    // Creating tuples may run Python code that closes the feed, so copy everything out of it first.
    const std::string position = feed_->position().ToString();
    std::vector<CopiedChange> copies;
    for (const Change& change : feed_->changes()) {
      copies.push_back({static_cast<int>(change.kind), NewBytes(change.key), NewBytes(change.value),
                        change.expires_at_ms});
    }
    nb::list changes;
    for (const CopiedChange& copy : copies) {
      changes.append(nb::make_tuple(copy.kind, copy.key, copy.value, copy.expires_at_ms));
    }
    return nb::make_tuple(NewText(position), changes);
  }

  bool closed() const { return closed_; }

  // Waits for a Poll in another thread, and frees the feed. Later polls find no batch.
  void Close() {
    closed_ = true;
    if (!connection()->inherited() && polls_.WaitUntilIdle()) Release();
  }

  void Release() override { feed_.reset(); }

 private:
  struct CopiedChange {
    int kind;
    nb::object key;
    nb::object value;
    std::uint64_t expires_at_ms;
  };

  Result<bool> Next(std::uint64_t timeout_ms) {
    const CallCount::Scope poll(polls_);
    return connection()->Call([&](Db&) { return feed_->Next(timeout_ms); });
  }

  bool closed_ = false;
  CallCount polls_;
  std::optional<ChangeFeed> feed_;
};

}  // namespace

void BindChanges(nb::module_& module) {
  nb::class_<Feed>(module, "Feed")
      .def("poll", &Feed::Poll)
      .def("closed", &Feed::closed)
      .def("close", &Feed::Close);
  module.def("new_feed", [](Connection& connection, nb::handle after) {
    const Bytes text(after, "after");
    return std::make_unique<Feed>(connection, ValueOf(ChangePosition::FromString(text.view())));
  });
  module.def("set_change_retention", [](Connection& connection, std::uint64_t bytes) {
    Check(connection.Call([&](Db& db) { return db.SetChangeRetention(bytes); }));
  });
  module.def("change_position", [](const Reader& reader) {
    const ChangePosition position = ValueOf(reader.Call([](Db& db, const Snapshot* view) {
      return view == nullptr ? db.LatestChangePosition() : db.ChangePositionOf(*view);
    }));
    return NewText(position.ToString());
  });
  module.def("oldest_change_position", [](Connection& connection) {
    return NewText(
        ValueOf(connection.Call([](Db& db) { return db.OldestChangePosition(); })).ToString());
  });
  module.def("change_feed_stats", [](Connection& connection) {
    return JsonAndText(connection.Call([](Db& db) { return db.GetChangeFeedStats(); }));
  });
}

}  // namespace beachdb::python
