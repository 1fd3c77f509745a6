import assert from "node:assert/strict";
import { Server, setMany } from "../support/programs";
import type { Scenario } from "../support/tab";

const MARKUP = "<img/src=x/onerror=alert(1)>";

export async function documentTests(scenario: Scenario): Promise<void> {
  const server = await Server.start();
  const tides = Array.from({ length: 150 }, (_, index) => ({ height: index }));
  const members = JSON.stringify({ [MARKUP]: MARKUP, note: `${"ebb ".repeat(99)}flood`, tides });
  server.send(
    `JSON.SET log:1 $ '{"id":12345678901234567890,"price":1.50,${members.slice(1)}'`,
    "BF.RESERVE seen 0.001 4 EXPANSION 2",
    "BF.MADD seen a b c d e f",
    "SET plain text",
  );

  await scenario("a document is a tree with paths, exact numbers and pages", async (tab) => {
    await tab.open(server.url, "keys?key=log:1");
    const tree = tab.page.getByRole("group", { name: "Document" });
    const path = tab.page.getByRole("status", { name: "Path" });
    await tab.sees(/"id": 12345678901234567890.*"price": 1\.50/, tree);
    await tree.getByRole("button", { name: MARKUP }).click();
    await tab.sees(`$["${MARKUP}"]`, path);
    assert.equal(await tab.page.locator("main img").count(), 0);
    await tree.getByRole("button", { name: /^"note"/ }).click();
    await tab.sees('flood"', tree);
    const array = tree.getByRole("button", { name: /^"tides".*150 elements/ });
    await array.click();
    await tab.sees("99: { } 1 member", tree);
    await tree.getByRole("button", { name: "Next" }).click();
    await tree.getByRole("button", { name: /^149/ }).click();
    await tree.getByRole("button", { name: /^"height".*149/ }).click();
    await tab.sees("$.tides[149].height", path);
    await array.click();
    await tree.getByRole("button", { name: /^149/ }).waitFor({ state: "detached" });
  });

  await scenario("a Bloom filter is found by its type, and shows its fill", async (tab) => {
    await tab.open(server.url, "keys");
    await tab.page.getByLabel("Type").selectOption("Only Bloom filter keys");
    await tab.link(/^plain/).waitFor({ state: "detached" });
    await tab.link(/^seen 6 items/).click();
    await tab.sees(/Error rate0\.001Capacity12Fill50%Expansion2/, tab.region("Key details"));
    await tab.sees(/^22825%/, tab.page.getByRole("row"));
  });

  await scenario("an index shows its documents, fields and failures", async (tab) => {
    await tab.open(server.url, "indexes");
    await tab.sees("No indexes");
    server.send(
      `FT.CREATE ${MARKUP} PREFIX 1 shell: SCHEMA size AS length NUMERIC SORTABLE`,
      "HSET shell:conch size 30",
      "HSET shell:whelk size large",
      "HSET shell:murex size small",
    );
    const card = tab.region(`Index ${MARKUP} in database 0`);
    await tab.sees(/Hashes in database 0 under shell:.*Ready.*Documents1.*failures2/, card);
    await card.getByText("1 field").click();
    await tab.sees("lengthsizeNUMERICSORTABLE", card.getByRole("row"));
    assert.equal(await tab.page.locator("main img").count(), 0);
    await tab.sees(/shell:murex\. Field length: Invalid.*shell:whelk/, card);
    server.send("HSET shell:murex size 8");
    await tab.link("shell:murex").waitFor({ state: "detached" });
    await tab.link("shell:whelk").click();
    await tab.sees("sizelarge", tab.region("Key details"));
  });

  await scenario("the commands mark the server's own work", async (tab) => {
    // FT.CREATE itself would finish a small backfill.
    server.send(...["a", "b", "c", "d"].map((prefix) => setMany(prefix, 5000)));
    server.send("FT.CREATE later SCHEMA size TAG");
    await tab.open(server.url, "commands");
    await tab.sees("BEACH.SWEEP The server's own work", tab.page.getByRole("row"));
  });

  await scenario("a backfill shows its progress", async (tab) => {
    await tab.page.route("**/api/indexes*", async (route) => {
      const reply = await (await route.fetch()).text();
      const backfill = '"backfill":{"keys_seen":1200,"fraction":0.25}';
      await route.fulfill({ body: reply.replace('"backfill":null', backfill) });
    });
    await tab.open(server.url, "indexes");
    await tab.sees(/Backfilling.*1,200 keys, which is about 25% of all/);
    await tab.leave();
  });
}
