import assert from "node:assert/strict";
import { Server } from "../support/programs";
import { PHONE_WIDTH, type Scenario } from "../support/tab";

const MARKUP = "<img/src=x/onerror=alert(1)>";

export async function queueTests(scenario: Scenario): Promise<void> {
  const plain = await Server.start({ "job-queues": "off" });
  // In the strict mode, the receipts of redis-cli stay open after it has ended.
  const strict = { "job-queues": `sidekiq,key:${MARKUP}`, "job-queues-trust-close": "no" };
  const holding = await Server.start({ ...strict, "job-queues-hold": "600s" });
  const returning = await Server.start({ ...strict, "job-queues-hold": "1s" });
  returning.send("LPUSH queue:lost a", "RPOP queue:lost");

  await scenario("with receipts off, the view explains it and shows the workers", async (tab) => {
    await tab.open(plain.url, "queues");
    await tab.sees(/Receipts are off.*No queues/);
    const stopWaiting = plain.repeat("BRPOP", "celery", "0");
    try {
      await tab.sees(/celery No receipts 0–1000list/, tab.page.getByRole("row"));
    } finally {
      stopWaiting();
    }
    await tab.leave();
  });

  await scenario("a queue shows its age and its receipts, and its name as text", async (tab) => {
    const now = Date.now() / 1000;
    const job = JSON.stringify({ class: "Mail", jid: "1", enqueued_at: now - 7300 });
    holding.send(`LPUSH queue:mail '${job}'`, `ZADD schedule ${now + 5400} '${job}'`);
    holding.send(`RPUSH "${MARKUP}" a b c`, `LPOP "${MARKUP}" 2`);
    await tab.open(holding.url, "queues");
    const rows = tab.page.getByRole("row");
    await tab.sees(/queue:mail\s*12 h/, rows);
    await tab.sees(/schedule.*Due in 1 h/, rows);
    await tab.sees(/alert\(1\)>\s*1Unknown01 \(2 jobs\)oldest/, rows);
    await tab.sees(/Written1/, tab.region("Receipts of this node"));
    await tab.sees(/key:<img.*10 min.*strict mode/, tab.region("Options"));
    holding.send(`SET "${MARKUP}" overwritten`);
    await tab.sees("Jobs cannot return", rows);
    assert.equal(await tab.page.locator("main img").count(), 0);
    await tab.link(MARKUP).click();
    await tab.sees("overwritten", tab.region("Key details"));
    await tab.go("keys?db=raw&key=\\xff\\xffq");
    await tab.sees("The counter of receipts", tab.region("Key details"));
    await tab.leave();
  });

  await scenario("a returned receipt is counted", async (tab) => {
    await tab.open(returning.url, "queues");
    await tab.sees(/queue:lost\s*1Unknown001latest/, tab.page.getByRole("row"));
  });

  await scenario("a phone shows the lengths, and keeps the views' names apart", async (tab) => {
    await tab.open(returning.url, "queues");
    await tab.onPhone(async () => {
      const length = await tab.page.locator("th", { hasText: "Length" }).boundingBox();
      assert(length && length.x + length.width < PHONE_WIDTH);
      const margins = await tab.page.locator(".sidebar nav a").evaluateAll((links) =>
        links.map((link) => {
          const label = document.createRange();
          label.selectNodeContents(link);
          return link.getBoundingClientRect().width - label.getBoundingClientRect().width;
        }),
      );
      assert(Math.min(...margins) >= 4, margins.join(" "));
    });
  });
}
