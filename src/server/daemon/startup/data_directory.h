// Decides where the database is. The option `dir` names the database itself. Redis's directive
// `dir` names a working directory with other files, so the database gets a folder in it. Servers
// that share that directory differ in dbfilename, and have a folder each.
#pragma once

#include <cstdint>
#include <string>

#include "beachdb/result.h"
#include "service/settings.h"

namespace beachdb::server {

// The last source that has set Settings::dir.
enum class DirSource : std::uint8_t { kDefault, kOption, kTomlFile, kDirective };

// Gives `dir` and `redis_dir` their final values. `image_dir` is an image's default for `dir`, or
// is empty. It fails if the server would miss a database that it has probably
// used before. It changes no file.
Status PlaceDatabase(service::Settings& settings, DirSource source, const std::string& image_dir);

// Looks for each nearby database or file of Redis that the user may expect the server to use. It
// refuses to create a database beside such a database, and otherwise adds a warning.
// `directive_dir` is Redis's directory, even if the option `dir` overrides it, or is empty.
Status CheckForUnusedData(service::Settings& settings, DirSource source,
                          const std::string& directive_dir, const std::string& image_dir);

// Returns the absolute path without symbolic links and without a final slash. It need not exist. A
// broken mount must not keep the server from starting, so links that cannot be read stay in the
// path.
Result<std::string> ResolvedPath(const std::string& path);

// Returns the error with which a first start would refuse to choose among Redis's files, and warns
// of those that it would leave out. It does not read their data.
Status CheckChoiceOfRedisFiles(service::Settings& settings);

// Refuses to load or to replace the files of a running Redis. It notices one that the pid file
// names, or that has an append-only file open on a local file system.
Status CheckRedisHasStopped(const service::Settings& settings);

}  // namespace beachdb::server
