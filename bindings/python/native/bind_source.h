// Defines the Python methods that read a source, which is a Reader or a TransactionHandle.
//
// The first argument of each method, `space`, is the prefix of a keyspace, or empty for the whole
// database. The keys in the other arguments and in the results do not include it.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include <nanobind/nanobind.h>
#include <nanobind/stl/unique_ptr.h>

#include "beachdb/options.h"
#include "bytes.h"
#include "scan.h"

namespace beachdb::python {

// Holds the arguments that select a range of keys. None means that there is no such bound.
class Bounds {
 public:
  Bounds(const Space& space, nanobind::handle start, nanobind::handle stop, nanobind::handle prefix)
      : start_(Bytes::OrEmpty(start, "start").In(space)),
        stop_(stop.is_none() ? Bytes::OrEmpty(stop, "stop") : Bytes(stop, "stop").In(space)),
        prefix_(Bytes::OrEmpty(prefix, "prefix").In(space)),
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

inline ScanOrder OrderOf(bool reverse) {
  return reverse ? ScanOrder::kReverse : ScanOrder::kForward;
}

template <typename Source, ScanOutput kOutput>
std::unique_ptr<Scan> NewScan(Source& source, const Space& space, nanobind::handle start,
                              nanobind::handle stop, nanobind::handle prefix, bool reverse,
                              std::uint64_t limit) {
  const Bounds bounds(space, start, stop, prefix);
  const ScanPlan plan{
      .output = kOutput, .order = OrderOf(reverse), .limit = limit, .space_size = space.size()};
  return source.NewScan(bounds.options(), plan);
}

template <typename Source>
std::uint64_t CountKeys(Source& source, const Space& space, nanobind::handle start,
                        nanobind::handle stop, nanobind::handle prefix) {
  const Bounds bounds(space, start, stop, prefix);
  ScanOptions options = bounds.options();
  options.fill_cache = false;
  return source.NewScan(options, {.output = ScanOutput::kKeys})->Count();
}

// Returns true if `key` exists, and false for a key that is too short or too long to exist.
template <typename Source>
bool Contains(Source& source, const Space& space, nanobind::handle key) {
  const Bytes name = Bytes::Key(space, key);
  source.CheckOpen();
  const std::string_view view = name.view();
  return view.size() >= kMinKeySize && view.size() <= kMaxKeySize &&
         source.ExpiresAtMs(view).has_value();
}

// Returns None if `key` does not exist, 0 if it has no TTL, and otherwise its expiry time.
template <typename Source>
nanobind::object ExpiresAtMs(Source& source, const Space& space, nanobind::handle key) {
  const auto expires_at_ms = source.ExpiresAtMs(Bytes::Key(space, key).view());
  if (!expires_at_ms.has_value()) return nanobind::none();
  return Owned(PyLong_FromUnsignedLongLong(*expires_at_ms));
}

// Defines the Python class `name` with the methods for reading, and returns it.
template <typename Source>
nanobind::class_<Source> BindSource(nanobind::module_& module, const char* name) {
  const auto any = nanobind::arg().none();
  const auto other = nanobind::arg();
  nanobind::class_<Source> type(module, name);
  type.def("get", &Source::Get, other, any)
      .def("get_many", &Source::GetMany)
      .def("contains", &Contains<Source>, other, any)
      .def("expires_at_ms", &ExpiresAtMs<Source>, other, any)
      .def("keys", &NewScan<Source, ScanOutput::kKeys>, other, any, any, any, other, other)
      .def("values", &NewScan<Source, ScanOutput::kValues>, other, any, any, any, other, other)
      .def("items", &NewScan<Source, ScanOutput::kItems>, other, any, any, any, other, other)
      .def("count", &CountKeys<Source>, other, any, any, any);
  return type;
}

}  // namespace beachdb::python
