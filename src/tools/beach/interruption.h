// Lets a command remove its temporary files, which hold unencrypted data, before a signal ends it.
#pragma once

#include <csignal>
#include <map>

#include "beachdb/result.h"

namespace beachdb::tools {

// While this object exists, SIGINT, SIGTERM and SIGHUP only make Check fail. A second SIGINT ends
// the process at once. At most one object may exist at a time.
class Interruption {
 public:
  Interruption();
  ~Interruption();
  Interruption(const Interruption&) = delete;
  Interruption& operator=(const Interruption&) = delete;

  static Status Check();

 private:
  std::map<int, struct sigaction> earlier_;
};

}  // namespace beachdb::tools
