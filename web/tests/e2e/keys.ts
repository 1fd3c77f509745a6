import assert from "node:assert/strict";
import { Server, setMany } from "../support/programs";
import type { Scenario } from "../support/tab";

const MARKUP = "<script>alert(1)</script><img src=x onerror=alert(2)>";

export async function keyTests(scenario: Scenario): Promise<void> {
  const server = await Server.start();
  server.send(
    setMany("user:", 120),
    "SET shell old",
    "SET gone soon",
    "BEACH.FLUSH",
    `SET "${MARKUP}" "${MARKUP}"`,
    `HSET markup "${MARKUP}" "${MARKUP}"`,
    String.raw`SET "bin\x00\xff\\ +%&#" "\x00\x01\xfe"`,
    'SET "" empty-key',
    `SET json '{"id":12345678901234567890}' EX 100000`,
    "HSET hash city Turin",
    `RPUSH list ${Array.from({ length: 150 }, (_, index) => `item-${index}`).join(" ")}`,
    "SADD set conch",
    "ZADD zset 2.5 whelk",
    "XADD stream 5-1 tide high",
    "SET shell newer",
    "DEL gone",
    "SELECT 3",
    "SET elsewhere three",
    "SELECT 5",
    String.raw`MSET 'odd:App\Models\User' 1 odd:cart[1] 2 odd:what? 3 odd:cart2 4`,
    ...Array.from({ length: 12 }, (_, index) => `SET user:${index + 9}:name x`),
    "HSET user:10:cart kept 1 brief 2",
  );

  await scenario("a read is explained, with every stored version", async (tab) => {
    await tab.open(server.url, "keys?key=user:0042&show=path");
    const steps = tab.page.getByRole("list", { name: "Steps of the read" }).getByRole("listitem");
    await tab.sees("The read found a value");
    await tab.sees(/Active memtable.*(Filtered|Absent)/, steps.first());
    await tab.sees(/Level 0, table \d+ Found.*block \d/, steps.last());
    await steps.getByRole("link", { name: /^block/ }).click();
    await tab.sees("value-of-42", tab.page.getByRole("row"));

    await tab.go("keys?key=shell&show=versions");
    await tab.sees(/Put5\sBMemtable.*Put3\sBLevel 0, table/, tab.region("Key details"));
    tab.expectFailedRequests(/status of 404/);
    await tab.go("keys?key=gone");
    await tab.sees("This key does not exist");
    await tab.link("Read path").click();
    await tab.sees("The read found a tombstone");
  });

  // A browser may handle the next input before the tasks that are already queued. Only microtasks
  // are sure to run in between.
  await scenario("an input builds on the one before it, however soon it follows", async (tab) => {
    await tab.open(server.url, "keys?db=0&prefix=nothing");
    await tab.sees("No key has this prefix");
    const address = await tab.link("All keys").evaluate(async (link: HTMLElement) => {
      link.click();
      for (const [label, value] of Object.entries({ Database: "3", Type: "string" })) {
        await Promise.resolve();
        const select = document.querySelector(`select[aria-label=${label}]`) as HTMLSelectElement;
        select.value = value;
        select.dispatchEvent(new Event("change"));
      }
      return location.hash;
    });
    assert.equal(address, "#/keys?db=3&type=string");
    await tab.sees("elsewhere", tab.region("Key list"));
  });

  await scenario("keys are browsed by prefix, page by page", async (tab) => {
    await tab.open(server.url, "keys");
    const list = tab.region("Key list");
    await list.getByRole("link", { name: "user:", exact: true }).press("Enter");
    await tab.sees("value-of-49", list);
    await tab.page.keyboard.press("ArrowDown");
    await tab.page.keyboard.press("Enter");
    await tab.sees("user:0001", tab.region("Key details"));
    await list.getByRole("button", { name: "Next" }).click();
    await tab.sees(/value-of-50.*value-of-99.*Page 2/, list);
    await list.getByRole("button", { name: "Previous" }).click();
    await tab.sees(/value-of-49.*Page 1/, list);
    await tab.page.getByRole("searchbox").fill("nothing");
    await tab.page.keyboard.press("Enter");
    await tab.sees("No key has this prefix");
    await tab.link("All keys").click();
    await tab.page.getByLabel("Database").selectOption("3");
    await tab.sees("elsewhere", list);
    await tab.page.getByLabel("Database").selectOption("4");
    await tab.sees("This database is empty");
  });

  await scenario("the list keeps its page across a reload and the history", async (tab) => {
    await tab.open(server.url, "keys?prefix=user:");
    const list = tab.region("Key list");
    for (const shown of ["value-of-49", "value-of-99"]) {
      await tab.sees(shown, list);
      await list.getByRole("button", { name: "Next" }).click();
    }
    await tab.link(/^0110/).click();
    await tab.page.reload();
    await tab.sees(/value-of-110.*Page 3/, list);
    await tab.page.goBack();
    await tab.region("Sizes").waitFor();
    await tab.sees(/value-of-110.*Page 3/, list);
    await list.getByRole("button", { name: "Previous" }).click();
    await tab.sees(/value-of-50.*Page 2/, list);
  });

  await scenario("a key is found as it is shown, and by a pattern", async (tab) => {
    const list = tab.region("Key list");
    const raw = String.raw;
    for (const [text, shown] of [
      [raw`odd:App\\Models\\User`, raw`App\\Models\\User1`],
      [raw`odd:App\Models`, raw`App\\Models\\User1`],
      [raw`*App\\Models*`, /1 match in.*odd:App/],
      ["odd:cart[1]", /1 match in.*odd:cart\[1\]/],
      ["odd:cart[23]", /1 match in.*odd:cart2/],
      [raw`*cart\[*`, /1 match in.*odd:cart\[1\]/],
      ["odd:what?", /1 match in.*odd:what\?/],
      ["user:1?:name", "10 matches"],
      ["what?", "No key matches"],
    ] as const) {
      await tab.open(server.url, "keys?db=5&prefix=nothing");
      await tab.sees("No key has this prefix", list);
      await tab.page.getByRole("searchbox").fill(text);
      await tab.page.keyboard.press("Enter");
      await tab.sees(shown, list);
    }
    await tab.link("Search for it anywhere in a key").click();
    await tab.sees(/1 match in.*odd:what\?/, list);
  });

  await scenario("a type applies together with the typed text, also to the sizes", async (tab) => {
    await tab.open(server.url, "keys?db=5");
    await tab.sees("odd:", tab.region("Sizes"));
    await tab.page.getByRole("searchbox").fill("*cart*");
    await tab.page.getByLabel("Type").selectOption("string");
    await tab.sees("2 matches", tab.region("Key list"));
    await tab.sees(/The string keys that match \*cart\*Hottest keysKeys2Size/, tab.region("Sizes"));
    await tab.region("Sizes").getByRole("link", { name: "odd:" }).click();
    await tab.sees("2 matches in 4 keys", tab.region("Key list"));
  });

  await scenario("an open key can be read again, also on a phone", async (tab) => {
    server.send("SELECT 5", "HEXPIRE user:10:cart 7300 FIELDS 1 brief");
    await tab.open(server.url, "keys?db=5");
    const details = tab.region("Key details");
    await tab.page.getByRole("searchbox").fill("user:10:cart");
    await tab.button("Open as key").click();
    await tab.sees(/^brief2Expires at \S+Z, in 2 h/, details.getByRole("row"));
    await tab.sees(/^kept1$/, details.getByRole("row"));
    server.send("SELECT 5", "HSET user:10:cart kept again");
    await tab.button("Open as key").click();
    await tab.sees("keptagain", details);
    await tab.onPhone(async () => {
      server.send("SELECT 5", "HSET user:10:cart kept third");
      await tab.button("Reload the key").click();
      await tab.sees("keptthird", details);
    });
  });

  await scenario("values of every type are shown, also binary ones", async (tab) => {
    await tab.open(server.url, "keys");
    const details = tab.region("Key details");
    await tab.link(/^bin/).click();
    await tab.sees(String.raw`bin\x00\xff\\ +%&#`, details);
    await tab.sees("00 01 fe", details);
    await tab.link(/^\(empty\)/).click();
    await tab.sees("empty-key", details);
    for (const [key, shown] of Object.entries({
      json: /Expires at \S+Z, in 1 d 3 h.*"id": 12345678901234567890/s,
      hash: /1 field.*cityTurin/,
      set: /1 member.*conch/,
      zset: /sorted set.*whelk2\.5/,
      stream: /5-1tide high/,
      list: /150 elements.*99item-99/,
    })) {
      await tab.go(`keys?key=${key}`);
      await tab.sees(shown, details);
    }
    await details.getByRole("button", { name: "Next" }).click();
    await tab.sees("149item-149", details);
  });

  await scenario("markup in a key or a value stays text", async (tab) => {
    await tab.open(server.url, "keys");
    const policy = (await tab.page.reload())?.headers()["content-security-policy"] ?? "";
    assert.match(policy, /default-src 'none'; script-src 'self';/);
    const staysText = async (region: string) => {
      await tab.sees(MARKUP, tab.region(region));
      assert.equal(await tab.page.locator("main script, main img").count(), 0);
    };
    await tab.link(/^<script>/).click();
    await tab.sees(MARKUP, tab.page.getByRole("group", { name: "Value" }));
    await staysText("Key list");
    await tab.go("keys?key=markup");
    await tab.sees(MARKUP, tab.page.getByRole("cell"));
    await staysText("Key details");

    server.send("BEACH.FLUSH", "CONFIG SET slow-request 1us", `SET "${MARKUP}" 1`);
    await tab.go("tree");
    await staysText("Tables");
    const rows = tab.region("Tables").getByRole("row");
    await rows.filter({ hasText: MARKUP }).getByRole("link").first().click();
    await staysText("Block 0");
    await tab.go("overview");
    await staysText("Slow log");
  });

  await scenario("the overview charts a load, and explains slow requests", async (tab) => {
    await tab.open(server.url);
    const slowLog = tab.region("Slow log");
    await slowLog.locator("summary").first().click();
    await tab.sees(/\d/, slowLog.locator("details[open] pre"));
    await tab.sees(/Budget\s*256\sMiB/, tab.region("Memory"));

    const stopLoad = server.repeat("SET", "charted", "1");
    try {
      await tab.sees(/Writes\s*(0\.\d|[1-9])/, tab.region("Throughput"));
      await tab.sees(/Write p99\s*\d/, tab.region("Latency"));
    } finally {
      stopLoad();
    }
  });
}
