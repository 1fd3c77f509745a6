import assert from "node:assert/strict";
import { run, Server } from "../support/programs";
import type { Scenario } from "../support/tab";

// The long timeout keeps a busy machine from causing elections that the test does not expect.
const OPTIONS = { "peer-port": "0", "election-timeout": "1s" };

const addressOf = (node: Server) => `127.0.0.1:${node.port}`;

export async function clusterTests(scenario: Scenario): Promise<void> {
  const first = await Server.start({ ...OPTIONS, cluster: "init" });
  const peer = await first.printed(/peer address (\S+)\n/);
  const join = () => Server.start({ ...OPTIONS, cluster: "join", "cluster-peers": peer });
  const nodes = [first, ...(await Promise.all([join(), join()]))];
  const status = ["cluster", "status", "--wait", "50", "--voters", "3", "--json"];

  await scenario(
    "a killed leader shows as a failover, and a minority has no leader",
    async (tab) => {
      const report = JSON.parse(run("beach", ["--connect", addressOf(first), ...status])) as {
        members: { leader: boolean; client_address: string }[];
      };
      const leaderAddress = report.members.find((member) => member.leader)?.client_address;
      const leader = nodes.find((node) => addressOf(node) === leaderAddress);
      const [watched, other] = nodes.filter((node) => node !== leader);
      assert(leader && watched && other);

      await tab.open(watched.url, "queues");
      await tab.sees(`The leader is ${addressOf(leader)}.`);
      await tab.go("cluster");
      await tab.sees("The cluster is healthy.", tab.region("Health"));
      await tab.sees("This node", tab.region(`Member ${addressOf(watched)}`));
      await leader.kill();
      await tab.sees(`took over from ${addressOf(leader)}`, tab.region("Elections"));
      await tab.sees("Failover", tab.region("Elections"));
      await tab.sees("Silent", tab.region(`Member ${addressOf(leader)}`));
      await tab.sees("needs attention", tab.region("Health"));
      await tab.sees(`(${addressOf(leader)}) has been silent`, tab.region("Health"));

      await other.kill();
      await tab.sees("The cluster has no leader.", tab.region("Health"));
      await tab.go("overview");
      await tab.sees("Compaction debt");
      await tab.sees("There is no quorum", tab.region("Health"));
    },
  );
}
