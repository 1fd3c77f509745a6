// Defines the Python classes Options and Connection, and the functions that open a database.
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include <nanobind/nanobind.h>
#include <nanobind/stl/shared_ptr.h>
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

std::shared_ptr<Connection> Open(nb::handle path, const Options& options, bool read_only) {
  const std::string directory = Bytes(path, "path").string();
  return std::make_shared<Connection>(ValueOf(WithoutGil([&] {
    return read_only ? Db::OpenReadOnly(directory, options) : Db::Open(directory, options);
  })));
}

std::shared_ptr<Connection> OpenInMemory(const Options& options) {
  return std::make_shared<Connection>(
      ValueOf(WithoutGil([&] { return Db::OpenInMemory(options); })));
}

void Put(Connection& connection, const Space& space, nb::handle key, nb::handle value,
         std::uint64_t expires_at_ms, bool sync) {
  const Bytes name = Bytes::Key(space, key);
  const Bytes contents(value, "value");
  const WriteOptions options = WriteOptionsOf(sync);
  // Even a write without a sync releases the GIL, because it may have to wait for a flush.
  Check(connection.Call([&](Db& db) {
    if (expires_at_ms == 0) return db.Put(name.view(), contents.view(), options);
    return db.PutExpiringMs(name.view(), contents.view(), expires_at_ms, options);
  }));
}

void Delete(Connection& connection, const Space& space, nb::handle key, bool sync) {
  const Bytes name = Bytes::Key(space, key);
  Check(connection.Call([&](Db& db) { return db.Delete(name.view(), WriteOptionsOf(sync)); }));
}

// Returns true if `key` exists, and then adds its conditional delete to `batch`. The call does not
// read a large value.
Result<bool> PrepareDelete(Db& db, std::string_view key, BatchBuilder& batch) {
  const Snapshot snapshot = db.GetSnapshot();
  KeyLookup lookup{.key = key};
  db.LookupKeys({&lookup, 1}, {.snapshot = &snapshot});
  if (!lookup.status.ok()) return lookup.status.error();
  if (lookup.value.has_value()) batch.RequireUnchanged(key, snapshot).Delete(key);
  return lookup.value.has_value();
}

// Deletes `key` and returns true, or returns false if it does not exist. Raises ConflictError if
// the key is written during the call.
bool DeleteExisting(Connection& connection, const Space& space, nb::handle key, bool sync) {
  const Bytes name = Bytes::Key(space, key);
  return ValueOf(connection.Call([&](Db& db) -> Result<bool> {
    BatchBuilder batch;
    Result<bool> exists = PrepareDelete(db, name.view(), batch);
    if (!exists.ok() || !*exists) return exists;
    const Status written = batch.WriteTo(db, WriteOptionsOf(sync));
    if (!written.ok()) return written.error();
    return true;
  }));
}

std::int64_t AddNumber(Connection& connection, const Space& space, nb::handle key,
                       std::int64_t delta, bool sync) {
  const Bytes name = Bytes::Key(space, key);
  return ValueOf(
      connection.Call([&](Db& db) { return db.Add(name.view(), delta, WriteOptionsOf(sync)); }));
}

std::uint64_t AppendSuffix(Connection& connection, const Space& space, nb::handle key,
                           nb::handle suffix, bool sync) {
  const Bytes name = Bytes::Key(space, key);
  const Bytes tail(suffix, "suffix");
  return ValueOf(connection.Call(
      [&](Db& db) { return db.Append(name.view(), tail.view(), WriteOptionsOf(sync)); }));
}

// Returns the prefix of the keyspace `name`, or raises an error if the name is invalid.
nb::object KeyspacePrefix(Connection& connection, nb::handle name) {
  const Bytes text(name, "name");
  return NewBytes(ValueOf(connection.db().GetKeyspace(text.view())).prefix());
}

// Returns the estimated number of bytes and of keys in the range.
nb::tuple Estimate(Connection& connection, nb::handle start, nb::handle stop) {
  const Bytes begin = Bytes::OrEmpty(start, "start");
  const Bytes end = Bytes::OrEmpty(stop, "stop");
  const RangeEstimate estimate =
      ValueOf(connection.Call([&](Db& db) { return db.EstimateRange(begin.view(), end.view()); }));
  return nb::make_tuple(estimate.bytes, estimate.keys);
}

void Compact(Connection& connection, nb::handle first, nb::handle last) {
  const Bytes from = Bytes::OrEmpty(first, "first");
  const Bytes to = Bytes::OrEmpty(last, "last");
  Check(connection.Call([&](Db& db) {
    const Status chosen = db.SetClock({});  // Expired values stay until a clock is chosen.
    return chosen.ok() ? db.CompactRange(from.view(), to.view()) : chosen;
  }));
}

void Checkpoint(Connection& connection, nb::handle path) {
  const std::string directory = Bytes(path, "path").string();
  Check(connection.Call([&](Db& db) { return db.Checkpoint(directory); }));
}

nb::list Verify(Connection& connection) {
  const VerifyReport report = ValueOf(connection.Call([](Db& db) { return db.Verify(); }));
  nb::list problems;
  for (const std::string& problem : report.problems) problems.append(NewText(problem));
  return problems;
}

void BindOptions(nb::module_& module) {
  nb::enum_<Compression>(module, "Compression")
      .value("none", Compression::kNone)
      .value("lz4", Compression::kLz4)
      .value("zstd", Compression::kZstd);
  nb::class_<Options>(module, "Options")
      .def(nb::init<>())
      .def_rw("create_if_missing", &Options::create_if_missing)
      .def_rw("error_if_exists", &Options::error_if_exists)
      .def_rw("memory_budget", &Options::memory_budget)
      .def_rw("write_buffer", &Options::write_buffer)
      .def_rw("compaction_threads", &Options::compaction_threads)
      .def_rw("block_size", &Options::block_size)
      .def_rw("table_size", &Options::table_size)
      .def_rw("filter_bits_per_key", &Options::filter_bits_per_key)
      .def_rw("compression", &Options::compression)
      .def_rw("bottom_compression", &Options::bottom_compression)
      .def_rw("direct_writes", &Options::direct_writes)
      .def_rw("direct_reads", &Options::direct_reads);
}

}  // namespace

void BindDatabase(nb::module_& module) {
  BindOptions(module);
  const auto any = nb::arg().none();
  const auto other = nb::arg();
  nb::class_<Connection>(module, "Connection")
      .def("reader",
           [](Connection& self) { return std::make_unique<Reader>(self.shared_from_this()); })
      .def("put", &Put, other, any, any, other, other)
      .def("delete", &Delete, other, any, other)
      .def("delete_existing", &DeleteExisting, other, any, other)
      .def("add", &AddNumber, other, any, other, other)
      .def("append", &AppendSuffix, other, any, any, other)
      .def("keyspace_prefix", &KeyspacePrefix)
      .def("refresh",
           [](Connection& self) { Check(self.Call([](Db& db) { return db.Refresh(); })); })
      .def("sync", [](Connection& self) { Check(self.Call([](Db& db) { return db.SyncWal(); })); })
      .def("flush", [](Connection& self) { Check(self.Call([](Db& db) { return db.Flush(); })); })
      .def("estimate", &Estimate, any, any)
      .def("compact", &Compact, any, any)
      .def("checkpoint", &Checkpoint)
      .def("verify", &Verify)
      .def("stats",
           [](Connection& self) {
             return JsonAndText(self.Call([](Db& db) { return db.GetStats(); }));
           })
      .def("value_stats",
           [](Connection& self) {
             return JsonAndText(self.Call([](Db& db) { return db.GetValueStats(); }));
           })
      .def("closed", &Connection::closed)
      .def("close", &Connection::Close);
  module.def("open", &Open);
  module.def("open_in_memory", &OpenInMemory);
}

}  // namespace beachdb::python
