import assert from "node:assert/strict";
import type { Cluster } from "../../src/api/types";
import { run, Server, setMany, TIMEOUT_MS } from "../support/programs";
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

  await scenario("a shard without a live replica is reported", async (tab) => {
    await tab.page.route("**/api/cluster", async (route) => {
      const json = (await (await route.fetch()).json()) as Cluster;
      for (const shard of json.status.sharding?.shards ?? []) {
        if (shard.number === 3) shard.replicas = [];
      }
      await route.fulfill({ json });
    });
    await tab.open(node.url, "keys?pattern=fo?&key=foo");
    await tab.sees("This node cannot show the keys of some shards");
    await tab.sees("The missing shards may have more.", tab.region("Key list"));
    await tab.sees("Shard 3 is on no live node.", tab.region("Key details"));
    await tab.leave();
  });

  await scenario("the hottest keys of all shards are ranked, once a user asks", async (tab) => {
    await tab.open(node.url, "keys");
    await tab.link("Hottest keys").click();
    const card = tab.region("Hottest keys");
    await tab.sees("does not count", card);
    await tab.button("Start counting").click();
    await tab.sees("No uses have been counted yet", card);
    node.send(...Array<string>(500).fill("GET foo"), "GET user:0007");
    await tab.button("Rank again").click();
    await tab.sees(/foo.*user:0007/, card);
    await card.getByRole("link", { name: "foo" }).click();
    await tab.sees("in-slot-12182", tab.region("Key details"));
    await tab.leave();
  });

  await scenario("a node without any replica shows the keys of all shards", async (tab) => {
    const peers = await node.printed(/peer address (\S+)\n/);
    // This memory is too small for a replica.
    const options = { memory: "16mb", "peer-port": "0", cluster: "join", "cluster-peers": peers };
    const outsider = await Server.start(options);
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    while (!(await fetch(new URL("/ready", outsider.url), { signal })).ok);
    tab.expectFailedRequests(/status of 503/);
    await tab.open(outsider.url, "tree");
    await tab.sees("This node has no replica of any shard");
    await tab.go("keys?key=foo");
    await tab.sees("in-slot-12182", tab.region("Key details"));
    await tab.link("Read path").click();
    await tab.sees(/memtable/i, tab.region("Key details"));
    assert.equal(await tab.link("Locate in the tree").count(), 0);
    await tab.go("keys?pattern=user:00?7");
    await tab.sees(/10 matches.*The search is complete/, tab.region("Key list"));
    await tab.go("queues");
    await tab.sees(/queue:a.*queue:b/, tab.region("Queue list"));
    await tab.go("indexes");
    await tab.sees(/i1.*shell:1.*i2.*shell:2/);
    await tab.leave();
  });
}
