import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import { newDirectory, Server, setMany, TIMEOUT_MS } from "../support/programs";
import type { Scenario } from "../support/tab";

const MARKUP = "<img/src=x/onerror=alert(1)>";
const POLL_MS = 100;

export async function onCallTests(scenario: Scenario): Promise<void> {
  const server = await Server.start({ archive: newDirectory() });
  server.send(
    setMany("user:", 120),
    // The server counts 10,000 keys of a prefix, so one more needs an estimate.
    setMany("cache:a", 5000),
    setMany("cache:b", 5001),
    "HSET user:0042:cart shell 3",
    `SET "${MARKUP}:1" x`,
    `RPUSH jobs ${Array.from({ length: 150 }, (_, index) => `job-${index}`).join(" ")}`,
    ...[1, 2, 3].map((ms) => `XADD orders ${ms}-1 item shell-${ms}`),
    `XGROUP CREATE orders "${MARKUP}" 0`,
    `XREADGROUP GROUP "${MARKUP}" "${MARKUP}" COUNT 2 STREAMS orders >`,
  );

  await scenario("keys are searched by pattern and by type", async (tab) => {
    await tab.open(server.url, "keys");
    const list = tab.region("Key list");
    await tab.sees("jobs", list);
    await tab.page.keyboard.press("/");
    await tab.page.keyboard.type("user:00[45]2*");
    await tab.page.keyboard.press("Enter");
    await tab.sees(/3 matches in 101 keys\. The search is complete.*user:0042.*user:0052/, list);
    await tab.page.getByLabel("Type", { exact: true }).selectOption("hash");
    await tab.sees(/1 match in.*user:0042:cart/, list);
    await tab.page.getByRole("searchbox").fill("absent");
    await tab.button("Search").click();
    await tab.sees("No key matches", list);

    await tab.go("keys?pattern=user:*");
    await tab.sees("Choose Next to continue from", list);
    await list.getByRole("button", { name: "Next" }).click();
    await tab.sees(/value-of-49.*Page 2/, list);
  });

  await scenario("an estimated size says so, and can be counted", async (tab) => {
    await tab.open(server.url, "keys");
    const sizes = tab.region("Sizes");
    await tab.sees(/cache:about 10k/, sizes);
    await tab.sees(/user:121/, sizes);
    await tab.sees(MARKUP, sizes);
    await tab.button("Count all keys").click();
    await tab.sees(/Keys10,125.*cache:10,001/, sizes);
    await tab.sees("Database 0 (10,125)", tab.page.getByLabel("Database", { exact: true }));
    await sizes.getByRole("link", { name: "user:" }).click();
    await tab.sees(/The keys that begin with user:.*Keys121/, sizes);
  });

  await scenario("a collection is paged from its other end", async (tab) => {
    await tab.open(server.url, "keys?key=jobs");
    const details = tab.region("Key details");
    await tab.button("From the right").press("Enter");
    await tab.sees(/Element149job-149.*50job-50/, details);
    assert.equal(await tab.page.locator(":focus").innerText(), "From the right");
    await details.getByRole("button", { name: "Next" }).click();
    await tab.sees(/Element49job-49.*job-10job-0/, details);
  });

  await scenario("a stream shows its groups, their lag and their pending entries", async (tab) => {
    await tab.open(server.url, "keys?key=orders&reverse=1");
    const groups = tab.region("Consumer groups");
    await tab.sees(/shell-3.*shell-1/, tab.region("Key details"));
    await groups.getByRole("link").click();
    assert.deepEqual(await groups.getByRole("cell").allInnerTexts(), [
      MARKUP,
      "1",
      "2",
      "1",
      "2-1",
    ]);
    await tab.sees(MARKUP, tab.region("Consumers"));
    const pending = tab.region("Pending entries");
    await tab.sees(/>1-1.*>2-1/, pending);
    await pending.getByRole("button", { name: "Newest first" }).click();
    await tab.sees(/>2-1.*>1-1/, pending);
    assert.equal(await tab.page.locator("main img").count(), 0);
  });

  await scenario("the busiest client comes first, with its rate", async (tab) => {
    await tab.open(server.url, "clients");
    const rows = tab.region("Client list").getByRole("row");
    const stops = [server.repeat("BRPOP", "empty", "0")];
    try {
      await tab.sees("BRPOP", rows);
      stops.push(server.repeat("GET", "user:0001"));
      await tab.sees(/\d\/s.*B\/s.*GET/, rows.nth(1));
      await tab.button("Oldest first").click();
      await tab.sees("BRPOP", rows.nth(1));
    } finally {
      for (const stop of stops) stop();
    }
    await tab.sees("No clients");
  });

  await scenario("the keyboard leads to the blocked clients and the commands", async (tab) => {
    const stopWaiting = server.repeat("BLPOP", "empty", "0");
    try {
      await tab.open(server.url, "overview");
      await tab.region("Health").waitFor();
      await tab.page.keyboard.press("6");
      const clients = tab.region("Client list");
      await tab.button("Blocked").press("Enter");
      await tab.sees(/BlockedBLPOP/, clients.getByRole("row"));
      await tab.sees(/Blocked\s*1/, tab.region("Connections"));
      await tab.button("Subscribed").press("Enter");
      await tab.sees("No client matches", clients);
    } finally {
      stopWaiting();
    }
    await tab.page.keyboard.press("7");
    await tab.button("By calls").click();
    await tab.sees(/XADD/, tab.region("Command costs"));
    await tab.button("Last minute").click();
    await tab.sees("They begin at the earliest when you opened this view.");
    server.send("ECHO recent");
    await tab.sees(/ECHO/, tab.region("Command costs"));
    assert.doesNotMatch(await tab.region("Command costs").innerText(), /XADD/);
  });

  await scenario(
    "the overview has the keys, the archive and the past when it opens",
    async (tab) => {
      await tab.open(server.url);
      await tab.sees(/Keys10,125/);
      await tab.sees(/Restorable to\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ/, tab.region("Archive"));

      // A sample that is less than half a second old is not used, so the test waits for two.
      const signal = AbortSignal.timeout(TIMEOUT_MS);
      for (let recorded = 0; recorded < 2; await setTimeout(POLL_MS, null, { signal })) {
        const reply = await tab.page.request.get(`${server.url}api/samples`);
        recorded = ((await reply.json()) as { samples: unknown[] }).samples.length;
      }
      // The page gets only one overview, so a rate can only stem from the server's samples.
      await tab.leave();
      let overviews = 0;
      await tab.page.route(/api\/overview/, async (route) => {
        if (overviews++ === 0) await route.continue();
      });
      await tab.open(server.url);
      await tab.sees(/All\s*\d/, tab.region("Throughput"));
      await tab.leave();
    },
  );
}
