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
      cluster, line, "status", "show the members, the leader, any shards and any problems",
      "  beach --connect localhost:7001 cluster status\n"
      "  beach --connect localhost:7001 cluster status --wait 30 --voters 3\n"
      "  beach --connect localhost:7001 cluster status --json | jq -r '.problems[]'\n\n"
      "The report is the view of the node that answers, so it is available without a quorum.\n"
      "Exit codes: 0 healthy; 1 unhealthy, too few voters or not balanced; 2 invalid command\n"
      "line, or not a cluster; 4 no node answers.",
      PrintClusterStatus);
  AddNumber(*status, "--wait", 0, "seconds to wait for a node to answer and report good health",
            line.common.wait);
  AddNumber(*status, "--voters", 1, "also require at least N voters", line.cluster.voters);
  status->add_flag("--balanced", line.cluster.balanced,
                   "also require that no shard has to split or move");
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
      "The removal is refused if the remaining live voters would not form a quorum. In a\n"
      "sharded cluster, the command first waits until the member's replicas have moved away.",
      RemoveMember);
  remove->add_option("MEMBER", arguments.target, kMember)->required();
  remove->add_flag("--force", arguments.force,
                   "remove the member at once, even if that endangers a quorum; a sharded "
                   "cluster does so only with a lost member, and bans it");
  remove
      ->add_flag("--cancel", arguments.cancel, "keep a member whose replicas are still moving away")
      ->excludes("--force");

  CLI::App* replace = AddClusterCommand(
      cluster, line, "replace", "replace a dead member with a new node",
      "  beach --connect db1:6379 cluster replace MEMBER\n\n"
      "Start the new node with an empty directory and --cluster join. The command "
      "waits until that\n"
      "node is a voter, and then removes the dead member. In a sharded cluster, it returns when\n"
      "every shard has its full number of replicas again.",
      ReplaceMember);
  replace->add_option("MEMBER", arguments.target, kMember)->required();

  CLI::App* transfer = AddClusterCommand(
      cluster, line, "transfer", "transfer the leadership to another voter",
      "  beach --connect db1:6379 cluster transfer\n"
      "  beach --connect db1:6379 cluster transfer MEMBER\n\n"
      "Without MEMBER, the leader chooses its successor. In a sharded cluster, the command\n"
      "concerns the root and every shard in which MEMBER is a voter. The root is shard 1.",
      TransferLeadership);
  transfer->add_option("MEMBER", arguments.target, kMember);
  transfer->add_option("--shard", arguments.shard, "transfer only this shard")->type_name("N");

  AddClusterCommand(
      cluster, line, "compare", "check that all members hold the same data",
      "  beach --connect db1:6379 cluster compare\n\n"
      "Each member hashes its data at the same log index, and keeps serving clients.\n"
      "In a sharded cluster, the replicas of each shard are compared.",
      CompareReplicas)
      ->add_option("--shard", arguments.shard, "compare only this shard")
      ->type_name("N");

  AddClusterCommand(
      cluster, line, "step-time", "step the cluster's time forward to the system clocks",
      "  beach --connect db1:6379 cluster step-time --force\n\n"
      "Every TTL becomes shorter by the size of the step, so leases and locks end early.\n"
      "Without --force, the command only says how large the step would be.",
      StepClusterTime)
      ->add_flag("--force", arguments.force, "step the time although TTLs end early");
}

void AddShardingCommands(CLI::App& cluster, CommandLine& line) {
  constexpr const char* kShard = "the shard's number, as `cluster status` lists it";
  ClusterArguments& arguments = line.cluster;
  CLI::App* shard = AddClusterCommand(
      cluster, line, "shard", "spread the data over the nodes, so that the cluster can grow",
      "  beach --connect db1:6379 cluster shard --hash 0,3\n"
      "  beach --connect db1:6379 cluster shard --hash 0,3 --yes\n\n"
      "The keys of a hashed database spread over all shards, and an atomic request may use only\n"
      "one hash slot. Every other database stays whole on one shard. The choice is permanent.\n"
      "Without --yes, the command watches for ten seconds, and lists the requests since the start\n"
      "of each member that would be refused. It then exits with 1 if there are any.\n"
      "With --yes, it makes the same check without waiting, and shards only if there are none.",
      ShardCluster);
  shard
      ->add_option("--hash", arguments.hashed_databases,
                   "the numbers of the databases to hash, separated by commas")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->type_name("DATABASES")
      ->required();
  AddSeconds(*shard, "--since", "ignore the requests that are older than this time, such as 2h",
             [&arguments](std::uint64_t seconds) { arguments.since = seconds; });
  CLI::Option* yes =
      shard->add_flag("--yes", arguments.yes, "turn sharding on, which cannot be undone");
  shard->add_flag("--force", arguments.force, "shard even if requests would then be refused")
      ->needs(yes);

  AddClusterCommand(cluster, line, "split", "split a shard into two",
                    "  beach --connect db1:6379 cluster split 5\n\n"
                    "Shard N becomes the shards 2N and 2N+1. Shards never merge again.",
                    SplitShard)
      ->add_option("SHARD", arguments.shard, kShard)
      ->required();

  CLI::App* move = AddClusterCommand(
      cluster, line, "move", "move a shard's replica to another member",
      "  beach --connect db1:6379 cluster move 5 db1:6379 db4:6379\n\n"
      "The balancer may move replicas back, unless `cluster balance off` has stopped it.",
      MoveShard);
  move->add_option("SHARD", arguments.shard, kShard)->required();
  move->add_option("FROM", arguments.source, "the member that has the replica")->required();
  move->add_option("TO", arguments.target, "the member that gets it")->required();

  AddClusterCommand(cluster, line, "balance", "start or stop the automatic splits and moves",
                    "  beach --connect db1:6379 cluster balance off\n\n"
                    "Lost replicas are still replaced, and removed members still drain.",
                    SwitchBalancer)
      ->add_option("STATE", arguments.balance, "on or off")
      ->check(CLI::IsMember({"on", "off"}))
      ->required();
}

void AddOfflineCommands(CLI::App& cluster, CommandLine& line) {
  const auto add = [&](const char* name, const char* what, const char* examples,
                       Outcome (*run)(const Common&, const ClusterArguments&, Console&)) {
    CLI::App* command = AddClusterCommand(cluster, line, name, what, examples, run);
    command->add_option("DIR", line.cluster.directory, "the data directory of a stopped member")
        ->required();
    return command;
  };
  CLI::App* inspect =
      add("inspect", "show the identity, members and log position of a stopped member",
          "  beach cluster inspect /var/lib/beachdb\n\n"
          "Exit codes: 0 no problem was found; 1 the report names a problem; 5 beachd is running.",
          InspectMember);
  AddShardOption(*inspect, line);
  CLI::App* recover = add(
      "recover", "make a survivor a cluster of one, after the loss of a majority",
      "  beach cluster recover /var/lib/beachdb\n"
      "  beach cluster recover /var/lib/beachdb /mnt/db2/beachdb --yes\n"
      "  beach cluster recover /var/lib/beachdb --lost db2:6379,db3:6379 --yes\n"
      "  beach --connect db4:6379 cluster recover /var/lib/beachdb --shard 4,7 --yes\n\n"
      "The command first says what may be lost. It changes nothing, and exits with 1, without\n"
      "--yes or if an OTHER_DIR is more recent than DIR.\n\n"
      "A sharded cluster keeps its other survivors. --lost recovers its root, and --shard then\n"
      "recovers the shards that have lost their quorum. --shard needs a running survivor in\n"
      "--connect, or the stopped ones as OTHER_DIR, and refuses a shard that has split.",
      RecoverCluster);
  recover->add_option("OTHER_DIR", line.cluster.other_directories,
                      "the directories of other survivors, which are only compared with DIR");
  CLI::Option* lost =
      recover
          ->add_option("--lost", line.cluster.lost,
                       "recover the root of a sharded cluster, and ban these members")
          ->delimiter(',')
          ->allow_extra_args(false)
          ->type_name("MEMBERS");
  recover->add_option("--shard", line.cluster.shards, "recover these shards of a sharded cluster")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(CLI::Range(cluster::ShardNumber{2}, kShardNumberMax).description(""))
      ->type_name("SHARDS")
      ->excludes(lost);
  recover->add_flag("--yes", line.cluster.yes, "carry out the recovery");
  add("leave", "turn the only member of a cluster into a standalone database",
      "  beach cluster leave /var/lib/beachdb\n\n"
      "Remove all other members first, and then stop beachd. All writes are kept.",
      LeaveCluster);
  CLI::App* rejoin =
      add("rejoin", "discard a member's damaged data, so that it joins again as a new member",
          "  beach cluster rejoin /var/lib/beachdb\n"
          "  beach cluster rejoin /var/lib/beachdb --shard 5\n\n"
          "The old database and log are moved into a subdirectory of DIR. The other members must\n"
          "still form a quorum. With --shard, the node stays a member, and only that replica is\n"
          "discarded.",
          RejoinCluster);
  AddShardOption(*rejoin, line);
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
  AddShardingCommands(*cluster, line);
  AddOfflineCommands(*cluster, line);
}

}  // namespace beachdb::tools
