// Reads what the other members of a cluster say about their use of the archive (see
// ArchiveView::claims). A claim is a word that may end in a number, such as "archive-keep-flag=60".
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "archive/text_object.h"
#include "server_base/cluster_control.h"

namespace beachdb::archive {

// Returns the status of the node's cluster. The function is empty on a standalone server.
using ClusterReader = std::function<std::shared_ptr<const cluster::ClusterStatus>()>;

inline std::string Claim(std::string_view name, std::uint64_t number) {
  return std::string(name) + '=' + std::to_string(number);
}

// Returns the number that the member's latest report has for a claim, or nullopt if it has none.
inline std::optional<std::uint64_t> ClaimOf(const cluster::MemberStatus& member,
                                            std::string_view name) {
  if (!member.report) return std::nullopt;
  for (const cluster::ReportedOption& option : member.report->options) {
    std::string_view rest = option.name;
    if (TakeField(rest, '=') == name) return ParsePlainNumber(rest);
  }
  return std::nullopt;
}

}  // namespace beachdb::archive
