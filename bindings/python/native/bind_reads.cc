// Defines the Python classes Reader and Scan.
#include <cstdint>
#include <memory>
#include <new>
#include <string_view>

#include <nanobind/nanobind.h>
#include <nanobind/stl/unique_ptr.h>

#include "bind.h"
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

// Holds the arguments that select a range of keys. None means that there is no such bound.
class Bounds {
 public:
  Bounds(nb::handle start, nb::handle stop, nb::handle prefix)
      : start_(Bytes::OrEmpty(start, "start")),
        stop_(Bytes::OrEmpty(stop, "stop")),
        prefix_(Bytes::OrEmpty(prefix, "prefix")),
        stops_before_all_(!stop.is_none() && stop_.view().empty()) {}

  ScanOptions options(const Snapshot* snapshot = nullptr) const {
    // The engine ignores an empty bound, so use the smallest valid key, which is equivalent.
    const std::string_view upper = stops_before_all_ ? std::string_view("\0", 1) : stop_.view();
    return {.snapshot = snapshot, .lower = start_.view(), .upper = upper, .prefix = prefix_.view()};
  }

 private:
  Bytes start_;
  Bytes stop_;
  Bytes prefix_;
  bool stops_before_all_;
};

ScanOrder OrderOf(bool reverse) { return reverse ? ScanOrder::kReverse : ScanOrder::kForward; }

template <ScanOutput kOutput>
std::unique_ptr<Scan> NewScan(const Reader& reader, nb::handle start, nb::handle stop,
                              nb::handle prefix, bool reverse, std::uint64_t limit) {
  const Bounds bounds(start, stop, prefix);
  return std::make_unique<Scan>(reader, bounds.options(), kOutput, OrderOf(reverse), limit);
}

std::uint64_t CountKeys(const Reader& reader, nb::handle start, nb::handle stop,
                        nb::handle prefix) {
  const Bounds bounds(start, stop, prefix);
  ScanOptions options = bounds.options();
  options.fill_cache = false;
  return Scan(reader, options, ScanOutput::kKeys, ScanOrder::kForward, UINT64_MAX).Count();
}

nb::tuple ExplainGet(const Reader& reader, nb::handle key) {
  const Bytes name(key, "key");
  return JsonAndText(ValueOf(reader.Call(
      [&](Db& db, const Snapshot* view) { return db.Explain(name.view(), {.snapshot = view}); })));
}

nb::tuple ExplainScan(const Reader& reader, nb::handle start, nb::handle stop, nb::handle prefix,
                      bool reverse, std::uint64_t limit) {
  const Bounds bounds(start, stop, prefix);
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
  nb::class_<Reader>(module, "Reader")
      .def("get", &Reader::Get, any)
      .def("get_many", &Reader::GetMany)
      .def("contains", &Reader::Contains, any)
      .def("expires_at_ms", &Reader::ExpiresAtMs, any)
      .def("keys", &NewScan<ScanOutput::kKeys>, any, any, any, other, other)
      .def("values", &NewScan<ScanOutput::kValues>, any, any, any, other, other)
      .def("items", &NewScan<ScanOutput::kItems>, any, any, any, other, other)
      .def("count", &CountKeys, any, any, any)
      .def("explain", &ExplainGet, any)
      .def("explain_scan", &ExplainScan, any, any, any, other, other)
      .def("snapshot", &Reader::NewSnapshot)
      .def("belongs_to",
           [](const Reader& reader, const Connection& connection) {
             return reader.connection().get() == &connection;
           })
      .def("close", &Reader::Release);
}

}  // namespace beachdb::python
