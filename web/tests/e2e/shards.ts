import assert from "node:assert/strict";
import type { Cluster } from "../../src/api/types";
import { run, Server, setMany } from "../support/programs";
import type { Scenario } from "../support/tab";

export async function shardTests(scenario: Scenario): Promise<void> {
  const node = await Server.start({ "peer-port": "0", cluster: "init" });
  const cluster = (...args: string[]) =>
    run("beach", ["--connect", `127.0.0.1:${node.port}`, "cluster", ...args]);
  cluster("status", "--wait", "50");
  node.send(setMany("user:", 120), "LPUSH queue:a 1", "LPUSH queue:b 1", "SET foo in-slot-12182");
  // The home slots of these two databases are in different shards.
  for (const db of [1, 2]) {
    node.send(`SELECT ${db}`, `HSET shell:${db} size wide`, `FT.CREATE i${db} SCHEMA size NUMERIC`);
  }

  await scenario("the page follows a cluster that becomes sharded", async (tab) => {
    tab.expectFailedRequests(/status of (400|503)/);
    await tab.open(node.url, "keys?prefix=user:");
    await tab.sees("value-of-49", tab.region("Key list"));
    cluster("shard", "--hash", "0", "--yes", "--force");
    await tab.link("Shards").waitFor();
    await tab.go("keys?pattern=user:00?7");
    await tab.sees("10 matches in 100 keys. The search is complete.", tab.region("Key list"));
  });

  await scenario("keys, queues and indexes cover all shards", async (tab) => {
    await tab.open(node.url, "keys?prefix=user:");
    const list = tab.region("Key list");
    await tab.sees(/Keys120Size/, tab.region("Sizes"));
    await tab.sees("Database 0 (123)", tab.page.getByLabel("Database", { exact: true }));
    await list.getByRole("button", { name: "Next" }).click();
    await tab.sees("value-of-99", list);
    assert.deepEqual(
      (await list.innerText()).match(/value-of-\d+/g),
      Array.from({ length: 50 }, (_, index) => `value-of-${50 + index}`),
    );
    for (const db of [1, 2]) {
      await tab.go(`keys?db=${db}&delimiter=&key=shell:${db}`);
      await tab.sees(`shell:${db}`, list);
      await tab.sees("sizewide", tab.region("Key details"));
    }
    await tab.go("queues");
    await tab.sees(/queue:a.*queue:b/, tab.region("Queue list"));
    await tab.go("indexes");
    await tab.sees(/i1.*shell:1.*i2.*shell:2/);
  });

  await scenario("a key opens by its name, and the tree's address has its shard", async (tab) => {
    await tab.open(node.url, "keys");
    for (let index = 0; index < 8; index++) {
      await tab.page.getByRole("searchbox").fill(`user:000${index}`);
      await tab.button("Open as key").click();
      await tab.sees(`value-of-${index}`, tab.region("Key details"));
    }
    await tab.go("keys?key=foo");
    await tab.page.reload();
    await tab.sees("in-slot-12182", tab.region("Key details"));
    await tab.link("LSM tree").click();
    await tab.page.waitForURL(/tree\?shard=3$/);
    await tab.page.reload();
    assert.equal(await tab.page.getByLabel("Shard", { exact: true }).inputValue(), "3");
  });

  await scenario("a node that lacks a shard says so", async (tab) => {
    await tab.page.route("**/api/cluster", async (route) => {
      const json = (await (await route.fetch()).json()) as Cluster;
      for (const shard of json.status.sharding?.shards ?? []) {
        if (shard.number === 3) shard.replicas = [];
      }
      await route.fulfill({ json });
    });
    await tab.open(node.url, "keys?pattern=fo?&key=foo");
    await tab.sees("This node lacks the keys of some shards");
    await tab.sees("Other nodes may have more.", tab.region("Key list"));
    await tab.sees("Shard 3 is on no live node.", tab.region("Key details"));
    await tab.leave();
  });
}
