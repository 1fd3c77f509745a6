// Reports the data that eviction spares because it does not look like a cache. If it is a cache
// after all, such as one of hashes without TTLs, nothing but this report limits its growth.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "service/service.h"

namespace beachdb::service {

// Returns the estimated size of the spared keys of all shards, in bytes.
std::uint64_t SparedBytes(const Service& service);

struct SparedDataReport {
  std::string text;
  bool is_problem = false;  // A disk is running low. Otherwise the text is only advice.
};
// Returns nullopt unless the spared keys exceed maxmemory. On a standalone server, it may then wait
// for the file system.
std::optional<SparedDataReport> ReportSparedData(const Service& service);

}  // namespace beachdb::service
