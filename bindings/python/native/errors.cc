#include "errors.h"

#include <nanobind/nanobind.h>

#include "bytes.h"

namespace beachdb::python {
namespace {

// Holds the attributes of beachdb._errors. The copy is never freed, because destructors may raise
// errors after the exiting interpreter has cleared that module.
PyObject* exceptions = nullptr;

const char* ExceptionName(Code code) {
  switch (code) {
    case Code::kInvalidArgument:
      return "InvalidArgumentError";
    case Code::kCorruption:
      return "CorruptionError";
    case Code::kIoError:
      return "StorageError";
    case Code::kNoSpace:
      return "NoSpaceError";
    case Code::kBusy:
      return "BusyError";
    case Code::kConflict:
      return "ConflictError";
    case Code::kNotSupported:
      return "NotSupportedError";
    case Code::kShutDown:
      return "ShutDownError";
    case Code::kNotRetained:
      return "NotRetainedError";
  }
  return "Error";
}

[[noreturn]] void RaiseNamed(const char* name, std::string_view message) {
  PyErr_SetObject(PyDict_GetItemString(exceptions, name), NewText(message).ptr());
  throw nanobind::python_error();
}

}  // namespace

void Raise(const Error& error) { RaiseNamed(ExceptionName(error.code()), error.message()); }

void RaiseClosed(std::string_view message) { RaiseNamed("ClosedError", message); }

void ImportExceptions() {
  const nanobind::module_ errors = nanobind::module_::import_("beachdb._errors");
  exceptions = errors.attr("__dict__").attr("copy")().release().ptr();
}

}  // namespace beachdb::python
