// Defines the Python class Batch. Each function converts its arguments before it uses the batch,
// because the conversion may run Python code that changes the batch.
#include <cstdint>
#include <utility>

#include <nanobind/nanobind.h>

#include "beachdb/db.h"
#include "bind.h"
#include "bytes.h"
#include "connection.h"
#include "errors.h"
#include "reader.h"

namespace beachdb::python {
namespace {

namespace nb = nanobind;

void AddPut(WriteBatch& batch, const Space& space, nb::handle key, nb::handle value,
            std::uint64_t expires_at_ms) {
  const Bytes name = Bytes::Key(space, key);
  const Bytes contents(value, "value");
  Check(expires_at_ms == 0 ? batch.Put(name.view(), contents.view())
                           : batch.PutExpiringMs(name.view(), contents.view(), expires_at_ms));
}

void AddDelete(WriteBatch& batch, const Space& space, nb::handle key) {
  Check(batch.Delete(Bytes::Key(space, key).view()));
}

void AddDeleteRange(WriteBatch& batch, nb::handle start, nb::handle stop) {
  const Bytes begin(start, "start");
  const Bytes end(stop, "stop");
  Check(batch.DeleteRange(begin.view(), end.view()));
}

// Adds the precondition that `key` has the value `expected`, or is absent if that is None.
void AddRequire(WriteBatch& batch, const Space& space, nb::handle key, nb::handle expected) {
  const Bytes name = Bytes::Key(space, key);
  const Bytes value = Bytes::OrEmpty(expected, "expected");
  Check(expected.is_none() ? batch.RequireAbsent(name.view())
                           : batch.RequireEqual(name.view(), value.view()));
}

void AddRequireUnchanged(WriteBatch& batch, const Space& space, nb::handle key,
                         const Reader& reader) {
  const Bytes name = Bytes::Key(space, key);
  if (reader.snapshot() == nullptr) throw nb::type_error("the reader must be a snapshot");
  // The precondition may read from the disk, so it is built separately and without the GIL.
  WriteBatch precondition;
  Check(reader.Call([&](Db&, const Snapshot* view) {
    return precondition.RequireUnchanged(name.view(), *view);
  }));
  Check(batch.Append(precondition));
}

// Moves the operations out of `batch` and writes them. Other threads can therefore add operations
// for the next commit during the write.
void Commit(WriteBatch& batch, Connection& connection, bool sync) {
  const WriteBatch taken = std::exchange(batch, WriteBatch());
  Check(connection.Call([&](Db& db) { return db.Write(taken, WriteOptionsOf(sync)); }));
}

}  // namespace

void BindWrites(nb::module_& module) {
  const auto any = nb::arg().none();
  const auto other = nb::arg();
  nb::class_<WriteBatch>(module, "Batch")
      .def(nb::init<>())
      .def("put", &AddPut, other, any, any, other)
      .def("delete", &AddDelete, other, any)
      .def("delete_range", &AddDeleteRange, any, any)
      .def("require", &AddRequire, other, any, any)
      .def("require_unchanged", &AddRequireUnchanged, other, any, other)
      .def("extend", [](WriteBatch& self, const WriteBatch& more) { Check(self.Append(more)); })
      .def("commit", &Commit)
      .def("clear", &WriteBatch::Clear)
      .def("count", &WriteBatch::count);
}

}  // namespace beachdb::python
