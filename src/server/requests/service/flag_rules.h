// Decides how the flags of a node change the stored options (see stored_options.h). A *flag* is a
// value from the command line, the environment or a configuration file.
//
//  1. A node remembers the flags on which it has acted. A changed flag acts as CONFIG SET, and an
//     unchanged one does nothing. A node that remembers nothing takes all its flags as unchanged.
//  2. A removed flag can only turn off eviction or notifications, and only if its value is stored.
//  3. A change that may delete more waits until all voters have the flag. If it affects eviction,
//     it also waits while only some of them ask to change another option that does.
//  4. An option without a record gets the safest value among the flags of the voters.
//
// These functions have no side effects. daemon/flag_keeper.h carries out their decisions.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "service/settings.h"
#include "service/stored_options.h"

namespace beachdb::service {

// Returns the stored options to which the configuration gives a value.
OptionMap FlagsOf(const Settings& settings);

// Returns a value for each option that deletes no more than any of these nodes would. The result
// lacks maxmemory-databases if the nodes name no common database. REQUIRES: `nodes` is not empty.
OptionMap SafestOptions(const std::vector<OptionMap>& nodes);

struct FlagSituation {
  OptionMap stored = {};
  OptionMap flags = {};
  std::optional<OptionMap> remembered = {};
  // The flags of a cluster's voters, including this node. It is empty on a standalone server.
  std::vector<OptionMap> voters = {};
  bool has_silent_voter = false;
};

struct FlagPlan {
  std::vector<OptionUpdate> updates;
  OptionMap remembered;              // The node remembers these flags once the updates are stored.
  std::vector<std::string> waiting;  // the options that wait for the other voters
};

FlagPlan PlanFlags(const FlagSituation& situation);

// Returns whether a node with these flags would give the option another value than `stored`.
bool FlagDiffers(const OptionMap& flags, std::string_view name, std::string_view stored);
// Returns the node's flag in quotes, or "not set".
std::string DescribeFlag(const OptionMap& flags, std::string_view name);
// Returns a sentence that names the stored values that differ from the flags, or nullopt.
std::optional<std::string> DescribeOverriddenFlags(const OptionMap& stored, const OptionMap& flags);

}  // namespace beachdb::service
