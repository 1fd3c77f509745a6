import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Program, Server, setMany } from "../support/programs";
import type { Scenario } from "../support/tab";

// The first data block follows the file header of 64 bytes.
const IN_FIRST_BLOCK = 100;

function contentsOf(directory: string): Record<string, Buffer> {
  const names = readdirSync(directory);
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(directory, name))]));
}

export async function directoryTests(scenario: Scenario): Promise<void> {
  const writer = await Server.start();
  const { directory } = writer;
  writer.send(setMany("user:", 400), "BEACH.FLUSH");
  const inspect = new Program("beach", ["--db", directory, "inspect", "--port", "0"]);
  const url = await inspect.printed(/(http:\S+)\n/);

  await scenario("beach inspect follows a directory that another process writes", async (tab) => {
    await tab.open(url);
    await tab.sees("Directory, read-only");
    await tab.sees(/The database is open in .*beachd/);
    await tab.sees(/Keys400/);
    await tab.go("clients");
    await tab.sees("A directory has no clients");
    await tab.go("queues");
    await tab.sees("A directory has no workers");
    await tab.go("commands");
    await tab.sees("A directory runs no commands");
    await tab.go("keys?pattern=*399");
    await tab.sees("value-of-399", tab.region("Key list"));
    await tab.sees(/match \*399Keys1Size/, tab.region("Sizes"));
    await tab.go("cluster");
    await tab.sees("A directory has no cluster status");
    await tab.go("tree");
    await tab.sees("1 table", tab.region("Tables"));
    writer.send("SET later written");
    await tab.sees("Memtables 1 entry");
    await tab.go("keys?key=later");
    await tab.sees("written", tab.region("Key details"));
  });

  await writer.kill();

  await scenario("a damaged block shows as damaged, and no file changes", async (tab) => {
    const name = readdirSync(directory).find((file) => file.endsWith(".sst")) ?? "";
    const table = readFileSync(join(directory, name));
    table.writeUInt8(table.readUInt8(IN_FIRST_BLOCK) ^ 1, IN_FIRST_BLOCK);
    writeFileSync(join(directory, name), table);
    const before = contentsOf(directory);

    await tab.open(url, `table?number=${parseInt(name, 10)}`);
    await tab.sees("1 block is damaged", tab.page.getByRole("alert"));
    await tab.link(/^Block 0,.*damaged/).waitFor();
    await tab.sees(/cannot be read.*checksum/i, tab.region("Block 0"));
    await tab.link("Bytes").click();
    await tab.sees("00000040", tab.region("Block 0"));
    await tab.link(/^Block 1,.*ok/).click();
    await tab.link("Entries").click();
    await tab.sees("value-of-", tab.region("Block 1"));
    assert.deepEqual(contentsOf(directory), before);
  });
}
