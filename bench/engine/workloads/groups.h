// Defines the groups of workloads that `bench --group` runs. They are not part of a normal run,
// because each group needs its own sizes and engines.
#pragma once

#include <string>
#include <vector>

#include "bench/engine/workloads/workloads.h"

namespace beachdb::bench {

struct Group {
  std::string name;
  Settings defaults;                 // the sizes to which the group's targets apply
  std::vector<std::string> engines;  // the default engines, of which a build may lack some
  std::vector<Workload> workloads;
};

std::vector<Group> AllGroups();

}  // namespace beachdb::bench
