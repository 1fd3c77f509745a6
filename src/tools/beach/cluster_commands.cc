// Declares the subcommands of `beach cluster`.
#include <CLI/CLI.hpp>

#include "tools/beach/cluster.h"
#include "tools/beach/declarations.h"
#include "tools/cli/option_value.h"

namespace beachdb::tools {
namespace {

// Adds a subcommand that sends a request to a running node. The subcommand opens its own
// connection.
CLI::App* AddOnlineCommand(CLI::App& cluster, CommandLine& line, const char* name, const char* what,
                           const char* examples,
                           Outcome (*run)(const Common&, const ClusterArguments&, Console&)) {
  return AddCommand(cluster, name, what, examples)->callback([&line, run] {
    line.needs_database = false;
    line.run = [&line, run](Console& c) { return run(line.common, line.cluster, c); };
  });
}

void AddClusterStatus(CLI::App& cluster, CommandLine& line) {
  CLI::App* status = AddOnlineCommand(
      cluster, line, "status", "show the members, the leader and any problems",
      "  beach --connect localhost:7001 cluster status\n"
      "  beach --connect localhost:7001 cluster status --wait 30 --voters 3\n"
      "  beach --connect localhost:7001 cluster status --json | jq -r '.problems[]'\n\n"
      "The report is the view of the node that answers, so it is available without a quorum.\n"
      "Exit codes: 0 healthy; 1 unhealthy, or too few voters; 2 invalid command line, or not a\n"
      "cluster; 4 no node answers.",
      PrintClusterStatus);
  AddNumber(*status, "--wait", 0, "seconds to wait for a node to answer and report good health",
            line.common.wait);
  AddNumber(*status, "--voters", 1, "also require at least N voters", line.cluster.voters);
}

void AddOnlineCommands(CLI::App& cluster, CommandLine& line) {
  constexpr const char* kMember = "the member's ID, a unique prefix of it, or its address";
  ClusterArguments& arguments = line.cluster;
  AddClusterStatus(cluster, line);

  CLI::App* add = AddOnlineCommand(
      cluster, line, "add", "add a running node to the cluster",
      "  beach --connect db1:6379 cluster add db4:16379\n\n"
      "Start the new node with an empty directory and --cluster join. It becomes a voter when it\n"
      "has caught up. A node whose --cluster-peers names a member joins without this command.",
      AddMember);
  add->add_option("ADDRESS", arguments.target, "the new node's peer address, HOST:PORT")
      ->required();

  CLI::App* remove = AddOnlineCommand(
      cluster, line, "remove", "remove a member from the cluster",
      "  beach --connect db1:6379 cluster remove MEMBER\n\n"
      "The removal is refused if the remaining live voters would not form a quorum.",
      RemoveMember);
  remove->add_option("MEMBER", arguments.target, kMember)->required();
  remove->add_flag("--force", arguments.force,
                   "remove the member even if that endangers the quorum");

  CLI::App* replace =
      AddOnlineCommand(cluster, line, "replace", "replace a dead member with a new node",
                       "  beach --connect db1:6379 cluster replace MEMBER\n\n"
                       "Start the new node with an empty directory and --cluster join. The command "
                       "waits until that\n"
                       "node is a voter, and then removes the dead member.",
                       ReplaceMember);
  replace->add_option("MEMBER", arguments.target, kMember)->required();

  CLI::App* transfer =
      AddOnlineCommand(cluster, line, "transfer", "transfer the leadership to another voter",
                       "  beach --connect db1:6379 cluster transfer\n"
                       "  beach --connect db1:6379 cluster transfer MEMBER\n\n"
                       "Without MEMBER, the leader chooses its successor.",
                       TransferLeadership);
  transfer->add_option("MEMBER", arguments.target, kMember);

  AddOnlineCommand(cluster, line, "compare", "check that all members hold the same data",
                   "  beach --connect db1:6379 cluster compare\n\n"
                   "Each member hashes its data at the same log index, and keeps serving clients.",
                   CompareReplicas);
}

}  // namespace

void AddClusterCommands(CLI::App& app, CommandLine& line) {
  CLI::App* cluster =
      AddCommand(app, "cluster", "inspect and operate a cluster of beachd nodes",
                 "  beach --connect db1:6379,db2:6379,db3:6379 cluster status\n"
                 "  beach --connect db1:6379 cluster transfer\n"
                 "  beach --connect db1:6379 cluster compare\n\n"
                 "The commands that use --connect work through any node of the cluster.");
  cluster->require_subcommand(1);
  AddOnlineCommands(*cluster, line);
}

}  // namespace beachdb::tools
