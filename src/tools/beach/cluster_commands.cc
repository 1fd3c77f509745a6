// Declares the subcommands of `beach cluster`.
#include <CLI/CLI.hpp>

#include "tools/beach/cluster.h"
#include "tools/beach/declarations.h"
#include "tools/cli/option_value.h"

namespace beachdb::tools {
namespace {

// Adds a subcommand that opens its own connection or directory.
CLI::App* AddClusterCommand(CLI::App& cluster, CommandLine& line, const char* name,
                            const char* what, const char* examples,
                            Outcome (*run)(const Common&, const ClusterArguments&, Console&)) {
  return AddCommand(cluster, name, what, examples)->callback([&line, run] {
    line.needs_database = false;
    line.run = [&line, run](Console& c) { return run(line.common, line.cluster, c); };
  });
}

void AddClusterStatus(CLI::App& cluster, CommandLine& line) {
  CLI::App* status = AddClusterCommand(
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

  CLI::App* add = AddClusterCommand(
      cluster, line, "add", "add a running node to the cluster",
      "  beach --connect db1:6379 cluster add db4:16379\n\n"
      "Start the new node with an empty directory and --cluster join. It becomes a voter when it\n"
      "has caught up. A node whose --cluster-peers names a member joins without this command.",
      AddMember);
  add->add_option("ADDRESS", arguments.target, "the new node's peer address, HOST:PORT")
      ->required();

  CLI::App* remove = AddClusterCommand(
      cluster, line, "remove", "remove a member from the cluster",
      "  beach --connect db1:6379 cluster remove MEMBER\n\n"
      "The removal is refused if the remaining live voters would not form a quorum.",
      RemoveMember);
  remove->add_option("MEMBER", arguments.target, kMember)->required();
  remove->add_flag("--force", arguments.force,
                   "remove the member even if that endangers the quorum");

  CLI::App* replace = AddClusterCommand(
      cluster, line, "replace", "replace a dead member with a new node",
      "  beach --connect db1:6379 cluster replace MEMBER\n\n"
      "Start the new node with an empty directory and --cluster join. The command "
      "waits until that\n"
      "node is a voter, and then removes the dead member.",
      ReplaceMember);
  replace->add_option("MEMBER", arguments.target, kMember)->required();

  CLI::App* transfer =
      AddClusterCommand(cluster, line, "transfer", "transfer the leadership to another voter",
                        "  beach --connect db1:6379 cluster transfer\n"
                        "  beach --connect db1:6379 cluster transfer MEMBER\n\n"
                        "Without MEMBER, the leader chooses its successor.",
                        TransferLeadership);
  transfer->add_option("MEMBER", arguments.target, kMember);

  AddClusterCommand(cluster, line, "compare", "check that all members hold the same data",
                    "  beach --connect db1:6379 cluster compare\n\n"
                    "Each member hashes its data at the same log index, and keeps serving clients.",
                    CompareReplicas);

  AddClusterCommand(
      cluster, line, "step-time", "step the cluster's time forward to the system clocks",
      "  beach --connect db1:6379 cluster step-time --force\n\n"
      "Every TTL becomes shorter by the size of the step, so leases and locks end early.\n"
      "Without --force, the command only says how large the step would be.",
      StepClusterTime)
      ->add_flag("--force", arguments.force, "step the time although TTLs end early");
}

void AddOfflineCommands(CLI::App& cluster, CommandLine& line) {
  const auto add = [&](const char* name, const char* what, const char* examples,
                       Outcome (*run)(const Common&, const ClusterArguments&, Console&)) {
    CLI::App* command = AddClusterCommand(cluster, line, name, what, examples, run);
    command->add_option("DIR", line.cluster.directory, "the data directory of a stopped member")
        ->required();
    return command;
  };
  add("inspect", "show the identity, members and log position of a stopped member",
      "  beach cluster inspect /var/lib/beachdb\n\n"
      "Exit codes: 0 no problem was found; 1 the report names a problem; 5 beachd is running.",
      InspectMember);
  CLI::App* recover =
      add("recover", "make a survivor a cluster of one, after the loss of a majority",
          "  beach cluster recover /var/lib/beachdb\n"
          "  beach cluster recover /var/lib/beachdb /mnt/db2/beachdb --yes\n\n"
          "The command first says what may be lost. It changes nothing, and exits with 1, without\n"
          "--yes or if an OTHER_DIR is more recent than DIR.",
          RecoverCluster);
  recover->add_option("OTHER_DIR", line.cluster.other_directories,
                      "the directories of other survivors, which are only compared with DIR");
  recover->add_flag("--yes", line.cluster.yes, "carry out the recovery");
  add("leave", "turn the only member of a cluster into a standalone database",
      "  beach cluster leave /var/lib/beachdb\n\n"
      "Remove all other members first, and then stop beachd. All writes are kept.",
      LeaveCluster);
  add("rejoin", "discard a member's damaged data, so that it joins again as a new member",
      "  beach cluster rejoin /var/lib/beachdb\n\n"
      "The old database and log are moved into a subdirectory of DIR. The other members must\n"
      "still form a quorum.",
      RejoinCluster);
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
  AddOfflineCommands(*cluster, line);
}

}  // namespace beachdb::tools
