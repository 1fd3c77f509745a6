// Defines the entry point of the module beachdb._native.
#include <nanobind/nanobind.h>

#include "beachdb/c.h"
#include "beachdb/options.h"
#include "bind.h"
#include "connection.h"
#include "errors.h"

NB_MODULE(_native, module) {  // NOLINT(performance-unnecessary-value-param)
  // It is not an error to exit with open handles.
  nanobind::set_leak_warnings(false);
  module.attr("version") = beachdb_version();
  module.attr("max_key_size") = beachdb::kMaxKeySize;
  beachdb::python::ImportExceptions();
  beachdb::python::Connection::DetectForks();
  beachdb::python::BindReads(module);
  beachdb::python::BindWrites(module);
  beachdb::python::BindDatabase(module);
  beachdb::python::BindTransactions(module);
  beachdb::python::BindChanges(module);
  beachdb::python::BindBackups(module);
}
