import assert from "node:assert/strict";
import { largeTree, LONG_PREFIX } from "../support/large-tree";
import { Server, setMany } from "../support/programs";
import type { Scenario, Tab } from "../support/tab";

const levels = (tab: Tab) => tab.page.getByRole("list", { name: "Levels" }).getByRole("listitem");
const diagram = (tab: Tab) => tab.page.getByRole("application");
const status = (tab: Tab) => tab.region("Diagram").getByRole("status");

export async function treeTests(scenario: Scenario): Promise<void> {
  const server = await Server.start();

  await scenario("a load makes levels appear in an empty database", async (tab) => {
    await tab.page.emulateMedia({ reducedMotion: "no-preference" });
    await tab.open(server.url, "tree");
    await tab.sees("The database is empty");
    server.send(setMany("user:", 400), "BEACH.FLUSH");
    await tab.sees(/Level 0 1 table/, levels(tab));
    server.send(setMany("user:", 100), "BEACH.FLUSH", "BEACH.COMPACT", "SET user:0007 new");
    await tab.sees(/Level 6 1 table/, levels(tab));
    await tab.sees(/Memtables 1 entry/, levels(tab));
    await tab.sees(/Level 0 → level 6: 2 tables became 1/, tab.region("Activity"));
    await tab.page.emulateMedia({ reducedMotion: "reduce" });
  });

  await scenario("a click on a table opens it down to its bytes", async (tab) => {
    await tab.open(server.url, "tree");
    const box = await diagram(tab).boundingBox();
    assert(box);
    await diagram(tab).click({ position: { x: box.width / 3, y: box.height - 20 } });
    await tab.sees(/written by compaction \d+ into level 6/, tab.region("Why this table exists"));
    await tab.sees(/user:0000.*value-of-0/, tab.region("Block 0").getByRole("row"));
    await tab.link("Bytes").click();
    await tab.sees(/entry 0: value "value-of-0"/, tab.region("Block 0").getByRole("row"));
    await tab.link(/^Footer/).click();
    await tab.sees(/42 45 41 43 48 53 53 54.*BEACHSST.*magic/, tab.page.getByRole("row"));

    await tab.page.reload();
    await tab.sees("BEACHSST", tab.region("Footer"));
  });

  await scenario("the events say why a compaction ran, and lead to its inputs", async (tab) => {
    await tab.open(server.url, "events?kind=compaction");
    const events = tab.region("Event log").locator("details");
    await tab.sees(/asked for/, events);
    assert.equal(await events.filter({ hasText: "Flush" }).count(), 0);
    await events.first().locator("summary").click();
    await events.getByRole("link").first().click();
    await tab.sees("This table no longer exists");
  });

  await scenario("the keyboard alone leads from the overview to a block", async (tab) => {
    const { keyboard } = tab.page;
    await tab.open(server.url);
    await tab.region("Health").waitFor();
    await keyboard.press("2");
    await diagram(tab).waitFor();
    await keyboard.press("/");
    for (let stop = 0; stop < 4; stop++) await keyboard.press("Tab");
    await keyboard.press("ArrowDown");
    await tab.sees("Active memtable", status(tab));
    await keyboard.press("ArrowDown");
    await tab.sees(/Table \d+ · Level 6.*user:0000 to .*stream-idmp-maxsize/, status(tab));
    await keyboard.press("Enter");

    const block = tab.link(/^Block 0,/).and(tab.page.locator(":focus"));
    await tab.link(/^Block 0,/).waitFor();
    for (let stop = 0; stop < 10 && (await block.count()) === 0; stop++)
      await keyboard.press("Tab");
    await keyboard.press("ArrowRight");
    await keyboard.press("Enter");
    await tab.sees("user:", tab.region("Block 1"));
  });

  // A real server cannot hold a job still, or send the kinds of a later version.
  await scenario("5,000 tables, a running job and unknown kinds are shown", async (tab) => {
    const tree = largeTree();
    tree.tables.push([9999, -1, 1000, 1, 0, `${LONG_PREFIX}1`, `${LONG_PREFIX}2`, "future"]);
    const job = { id: 1, kind: "scrub", reason: "new", explanation: "It is a new kind of job." };
    const work = { input_level: 4, output_level: 5, inputs: [6], input_bytes: 1, micros: 1 };
    tree.jobs.push({ ...job, ...work, progress: 0.4 });
    await tab.page.route(/api\/tree/, (route) =>
      route.fulfill({
        json: route.request().url().includes("?") ? { ...tree, tables: null } : tree,
      }),
    );
    await tab.open(server.url, "tree");
    await tab.sees(/Level 6 4,500 tables/, levels(tab));
    await tab.sees(/Scrub.*It is a new kind of job.*40%/, tab.region("Activity"));
    assert((await tab.page.locator("*").count()) < 1000, "the document grows with the tables");

    for (let lane = 0; lane < 7; lane++) await diagram(tab).press("ArrowDown");
    await diagram(tab).press("End");
    await tab.sees("Table 005000", status(tab));
    await diagram(tab).press("ArrowDown");
    await tab.sees(/Table 009999 · Value tables · future/, status(tab));
    await tab.page.getByRole("searchbox").fill(`${LONG_PREFIX}50010000`);
    await tab.sees("7 tables may hold the key", tab.region("Tables"));

    // Returns the number of different pictures in some successive frames.
    const pictures = () =>
      tab.page.locator("canvas").evaluate(async (canvas: HTMLCanvasElement) => {
        const seen = new Set<string>();
        for (let frame = 0; frame < 5; frame++) {
          await new Promise(requestAnimationFrame);
          if (frame > 1) seen.add(canvas.toDataURL());
        }
        return seen.size;
      });
    assert.equal(await pictures(), 1);
    await tab.page.emulateMedia({ reducedMotion: "no-preference" });
    assert((await pictures()) > 1, "the running job is not animated");
    await tab.page.emulateMedia({ reducedMotion: "reduce" });
  });

  await scenario("every view fits a phone", async (tab) => {
    const desktop = tab.page.viewportSize();
    assert(desktop);
    await tab.page.setViewportSize({ width: 360, height: 740 });
    await tab.open(server.url);
    const fits = async (view: string, text: string) => {
      await tab.sees(text);
      const width = await tab.page.evaluate(() => document.documentElement.scrollWidth);
      assert.equal(width, 360, `${view} scrolls sideways`);
    };
    for (const [view, text] of Object.entries({
      overview: "Compaction debt",
      cluster: "not part of a cluster",
      events: "Memtable →",
      "keys?prefix=user:": "value-of-1",
      "keys?key=user:0001&show=path": "Found",
      tree: "Last key",
    })) {
      await tab.go(view);
      await fits(view, text);
    }
    await tab.region("Tables").getByRole("link").click();
    await fits("table", "value-of-1");
    await tab.page.setViewportSize(desktop);
  });

  await scenario("the theme follows the system, and keeps the user's choice", async (tab) => {
    const isDark = () => tab.button("Switch to the light theme").waitFor();
    const isLight = () => tab.button("Switch to the dark theme").waitFor();
    await tab.page.emulateMedia({ colorScheme: "dark" });
    await tab.page.reload();
    await isDark();
    await tab.button("Switch to the light theme").press("Enter");
    await isLight();
    await tab.sees("value-of-1");
    assert.equal(await tab.page.evaluate(() => localStorage.length), 1);
    await tab.page.reload();
    await isLight();
    await tab.button("Switch to the dark theme").press("Enter");
    await isDark();
    await tab.page.emulateMedia({ colorScheme: null });
  });
}
