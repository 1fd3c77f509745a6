#include "tests/support/paths.h"

namespace beachdb {

const std::string& SourceDir() {
  static const std::string kPath = BEACHDB_SOURCE_DIR;
  return kPath;
}

const std::string& BinDir() {
  static const std::string kPath = BEACHDB_BIN_DIR;
  return kPath;
}

}  // namespace beachdb
