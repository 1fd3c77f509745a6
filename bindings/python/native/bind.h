// Declares the functions that define the parts of the module beachdb._native. The module is
// private: the classes in bindings/python/beachdb wrap it, and _native.pyi lists its contents.
#pragma once

#include <nanobind/nanobind.h>

#include "beachdb/options.h"

namespace beachdb::python {

void BindReads(nanobind::module_& module);         // the classes Reader and Scan
void BindWrites(nanobind::module_& module);        // the class Batch
void BindTransactions(nanobind::module_& module);  // the class Transaction
void BindDatabase(nanobind::module_& module);      // the class Connection, and opening
void BindChanges(nanobind::module_& module);       // the change feed
void BindBackups(nanobind::module_& module);       // the functions for backup repositories

// Returns the options for a write with the Python argument `sync`.
inline WriteOptions WriteOptionsOf(bool sync) {
  return {.durability = sync ? Durability::kSync : Durability::kBuffered};
}

}  // namespace beachdb::python
