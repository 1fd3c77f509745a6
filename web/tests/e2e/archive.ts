import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { newDirectory, Server, setting, TIMEOUT_MS } from "../support/programs";
import type { Scenario, Tab } from "../support/tab";

// The key has characters that mean something to HTML, to a shell and to a pattern. This form is
// both the page's escaped text and a quoted word of redis-cli.
const KEY = String.raw`-<img src=x>it's $HOME\\ \x0a\xff\x00 é[a]*`;
const NEIGHBOUR = KEY.replace("[a]*", "a-neighbour");

/** Reloads the history until the archive has the write, which takes up to one upload. */
async function seesArchived(tab: Tab, write: RegExp): Promise<void> {
  const details = tab.region("Key details");
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  for (;;) {
    await tab.sees(/The archive was read/, details);
    if (write.test((await details.textContent()) ?? "")) return;
    signal.throwIfAborted();
    await tab.button("Reload").click();
  }
}

export async function archiveTests(scenario: Scenario): Promise<void> {
  const folder = newDirectory();
  const archive = join(folder, "the shop's archive");
  const keyFile = join(folder, "the shop's key");
  writeFileSync(keyFile, randomBytes(32).toString("hex"), { mode: 0o600 });
  const server = await Server.start({ archive, "archive-key-file": keyFile });
  await server.printed(/the archive has base 1/);
  server.send(
    ...Array<string>(25).fill("INCR visits"),
    "SELECT 3",
    `HSET "${KEY}" shell "<img src=conch>"`,
    `SET "${NEIGHBOUR}" whelk`,
    `DEL "${KEY}" "${NEIGHBOUR}"`,
  );
  const linkOf = (key: string) => `keys?db=3&key=${encodeURIComponent(key)}`;
  const runShownCommand = async (tab: Tab) => {
    const command = await tab.page.locator("details[open] pre").innerText();
    const env = { PATH: `${setting("BEACHDB_BIN_DIR")}:${setting("PATH")}` };
    execFileSync("sh", ["-c", `${command} --yes`], { env, cwd: folder, timeout: TIMEOUT_MS });
  };

  await scenario("the printed command brings back a deleted key, and no other", async (tab) => {
    tab.expectFailedRequests(/404/);
    await tab.open(server.url, linkOf(KEY));
    await tab.sees("This key does not exist");
    await tab.link("History").click();
    await seesArchived(tab, /Deleted\s*hash.*Created\s*hash/);
    assert.equal(await tab.page.locator("main img").count(), 0);
    await runShownCommand(tab);
    await tab.link("Value").click();
    await tab.sees("<img src=conch>", tab.page.getByRole("row"));
    await tab.go(linkOf(NEIGHBOUR));
    await tab.sees("This key does not exist");
  });

  await scenario("a command on a later page also undoes the newer writes", async (tab) => {
    await tab.go("keys?db=0&key=visits&show=history");
    await tab.sees("The next page goes further back");
    await tab.region("Key details").getByRole("button", { name: "Next" }).click();
    await tab.sees("Created");
    await runShownCommand(tab);
    await tab.link("Value").click();
    await tab.sees(/^4$/, tab.page.locator(".value"));
  });

  await scenario("a failed search is explained, and can be repeated", async (tab) => {
    renameSync(keyFile, `${keyFile}.away`);
    await tab.link("History").click();
    await tab.sees("The archive could not be read");
    renameSync(`${keyFile}.away`, keyFile);
    await tab.button("Retry now").click();
    await tab.sees(/Changed\s*string, "25"/);
    await tab.leave();
  });

  await scenario("without an archive, the tab names the option", async (tab) => {
    await tab.open((await Server.start()).url, "keys?key=visits&show=history");
    await tab.sees(/There is no archive.*--archive/);
  });
}
