// Converts keys, values and messages between Python objects and string views. All functions require
// the GIL.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include <nanobind/nanobind.h>

namespace beachdb::python {

// Takes ownership of the result of a function of Python's C API, or throws its exception.
inline nanobind::object Owned(PyObject* object) {
  if (object == nullptr) throw nanobind::python_error();
  return nanobind::steal(object);
}

// Returns a bytes object with a copy of `view`. This never runs Python code.
inline nanobind::object NewBytes(std::string_view view) {
  return Owned(PyBytes_FromStringAndSize(view.data(), static_cast<Py_ssize_t>(view.size())));
}

// Returns `view` as a str. Bytes that are not valid UTF-8, as in some file names, are escaped.
inline nanobind::object NewText(std::string_view view) {
  return Owned(
      PyUnicode_DecodeUTF8(view.data(), static_cast<Py_ssize_t>(view.size()), "backslashreplace"));
}

// Returns the pair of a report's JSON form and its human-readable form.
template <typename Report>
nanobind::tuple JsonAndText(const Report& report) {
  return nanobind::make_tuple(NewText(report.ToJson()), NewText(report.ToString()));
}

// The prefix of the keyspace that a call uses. It is empty for the whole database.
using Space = nanobind::bytes;

// Holds the contents of a bytes-like argument, which stay valid and unchanged without the GIL.
// Every buffer other than bytes is copied. Otherwise another thread could change the data after the
// engine has computed its checksum.
class Bytes {
 public:
  // Raises TypeError, with the argument's `name`, unless `object` is bytes-like. The constructor
  // may run Python code.
  Bytes(nanobind::handle object, const char* name)
      : bytes_(PyBytes_CheckExact(object.ptr()) ? nanobind::borrow(object) : Copy(object, name)) {}

  // Works like the constructor, but treats None as an empty string.
  static Bytes OrEmpty(nanobind::handle object, const char* name) {
    return {object.is_none() ? nanobind::handle(NewBytes("")) : object, name};
  }

  // Returns the key under which the database stores `key` of the keyspace `space`.
  static Bytes Key(const Space& space, nanobind::handle key) { return Bytes(key, "key").In(space); }

  // Returns these bytes with the prefix `space` before them.
  Bytes In(const Space& space) && {
    if (PyBytes_GET_SIZE(space.ptr()) != 0)
      bytes_ = Owned(PySequence_Concat(space.ptr(), bytes_.ptr()));
    return std::move(*this);
  }

  std::string_view view() const {
    return {PyBytes_AS_STRING(bytes_.ptr()),
            static_cast<std::size_t>(PyBytes_GET_SIZE(bytes_.ptr()))};
  }
  std::string string() const { return std::string(view()); }

 private:
  [[gnu::cold]] static nanobind::object Copy(nanobind::handle object, const char* name) {
    if (PyObject_CheckBuffer(object.ptr()) != 0) return Owned(PyBytes_FromObject(object.ptr()));
    PyErr_Format(PyExc_TypeError, "%s must be bytes, bytearray or memoryview, not %s%s", name,
                 Py_TYPE(object.ptr())->tp_name,
                 PyUnicode_Check(object.ptr()) ? ": convert it with .encode()" : "");
    throw nanobind::python_error();
  }

  nanobind::object bytes_;
};

}  // namespace beachdb::python
