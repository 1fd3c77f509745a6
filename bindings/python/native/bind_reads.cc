// Defines the Python classes Reader and Scan.
#include <cstdint>
#include <memory>
#include <new>

#include <nanobind/nanobind.h>
#include <nanobind/stl/unique_ptr.h>

#include "bind.h"
#include "bind_source.h"
#include "bytes.h"
#include "errors.h"
#include "reader.h"
#include "scan.h"

namespace beachdb::python {
namespace {

namespace nb = nanobind;

// Implements __next__ as a type slot, which is faster than a method.
PyObject* NextOfScan(PyObject* self) {
  if (!nb::inst_ready(self)) {
    PyErr_SetString(PyExc_TypeError, "the iterator is not initialized: use Database.scan");
    return nullptr;
  }
  try {
    return nb::inst_ptr<Scan>(self)->Next().release().ptr();
  } catch (nb::python_error& error) {
    error.restore();
    return nullptr;
  } catch (const std::bad_alloc&) {
    return PyErr_NoMemory();
  }
}

nb::tuple ExplainGet(const Reader& reader, const Space& space, nb::handle key) {
  const Bytes name = Bytes::Key(space, key);
  return JsonAndText(ValueOf(reader.Call(
      [&](Db& db, const Snapshot* view) { return db.Explain(name.view(), {.snapshot = view}); })));
}

nb::tuple ExplainScan(const Reader& reader, const Space& space, nb::handle start, nb::handle stop,
                      nb::handle prefix, bool reverse, std::uint64_t limit) {
  const Bounds bounds(space, start, stop, prefix);
  return JsonAndText(ValueOf(reader.Call([&](Db& db, const Snapshot* view) {
    return db.ExplainScan(bounds.options(view), OrderOf(reverse), limit);
  })));
}

}  // namespace

void BindReads(nb::module_& module) {
  static const PyType_Slot kSlots[] = {{Py_tp_iter, reinterpret_cast<void*>(PyObject_SelfIter)},
                                       {Py_tp_iternext, reinterpret_cast<void*>(NextOfScan)},
                                       {0, nullptr}};
  nb::class_<Scan>(module, "Scan", nb::type_slots(kSlots), nb::is_generic(), nb::is_final(),
                   "An iterator over a range of keys. It is also a context manager.")
      .def("close", &Scan::Close, "Frees the iterator before it has reached the end of its range.")
      .def("__enter__", [](nb::object self) { return self; })
      .def("__exit__", [](Scan& scan, const nb::args&) { scan.Close(); });

  const auto any = nb::arg().none();
  const auto other = nb::arg();
  BindSource<Reader>(module, "Reader")
      .def("explain", &ExplainGet, other, any)
      .def("explain_scan", &ExplainScan, other, any, any, any, other, other)
      .def("snapshot", &Reader::NewSnapshot)
      .def("close", &Reader::Release);
}

}  // namespace beachdb::python
