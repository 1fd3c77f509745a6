#pragma once

#include <memory>
#include <string>
#include <vector>

#include "tests/cluster/simulated/oracle.h"

namespace beachdb::cluster_test {

// Pipelines writes to the slots of `tags`, and reads them in the opposite order through other
// nodes.
//
//   connection_order   A write is not visible before an earlier write of the same connection that
//                      has succeeded, even if they are in different shards.
std::unique_ptr<Oracle> StartOrderOracle(const RunContext& run, std::vector<std::string> tags);

}  // namespace beachdb::cluster_test
