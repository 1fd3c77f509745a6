// Defines the functions for backup repositories. They return their reports as JSON.
#include <cstdint>
#include <string>

#include <nanobind/nanobind.h>

#include "beachdb/backup.h"
#include "bind.h"
#include "bytes.h"
#include "connection.h"
#include "errors.h"
#include "gil.h"

namespace beachdb::python {
namespace {

namespace nb = nanobind;

// Calls `function(repository)` without the GIL, and returns its report as JSON.
template <typename Function>
nb::object ReportOn(nb::handle path, Function function) {
  const std::string repository = Bytes(path, "repository").string();
  return NewText(ValueOf(WithoutGil([&] { return function(repository); })).ToJson());
}

}  // namespace

void BindBackups(nb::module_& module) {
  module.def("create_backup", [](Connection& connection, nb::handle path) {
    const std::string repository = Bytes(path, "repository").string();
    return NewText(
        ValueOf(connection.Call([&](Db& db) { return CreateBackup(db, repository); })).ToJson());
  });
  module.def("list_backups", [](nb::handle path) {
    return ReportOn(path, [](const std::string& repository) { return ListBackups(repository); });
  });
  module.def("verify_backups", [](nb::handle path, std::uint64_t id) {
    return ReportOn(path,
                    [&](const std::string& repository) { return VerifyBackups(repository, id); });
  });
  module.def("prune_backups", [](nb::handle path, std::uint64_t keep) {
    return ReportOn(path,
                    [&](const std::string& repository) { return PruneBackups(repository, keep); });
  });
  module.def("restore_backup", [](nb::handle path, std::uint64_t id, nb::handle target) {
    const std::string repository = Bytes(path, "repository").string();
    const std::string directory = Bytes(target, "path").string();
    Check(WithoutGil([&] { return RestoreBackup(repository, id, directory); }));
  });
}

}  // namespace beachdb::python
