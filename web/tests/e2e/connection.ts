import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { Server } from "../support/programs";
import type { Scenario } from "../support/tab";

const PROXY_PATH = "/tools/database/";

/** Starts a reverse proxy for the inspector of the current server, and returns its URL. */
async function startProxy(current: () => Server) {
  const proxy = createServer((incoming, outgoing) => {
    const url = current().url + (incoming.url ?? "").slice(PROXY_PATH.length);
    request(url, { headers: incoming.headers, agent: false }, (reply) => {
      outgoing.writeHead(reply.statusCode ?? 502, reply.headers);
      reply.on("error", () => outgoing.destroy()).pipe(outgoing);
    })
      .on("error", () => outgoing.destroy())
      .end();
  });
  await once(proxy.unref().listen(0, "127.0.0.1"), "listening");
  const { port } = proxy.address() as AddressInfo;
  return `http://127.0.0.1:${port}${PROXY_PATH}`;
}

export async function connectionTests(scenario: Scenario): Promise<void> {
  let server = await Server.start();
  // The proxy also keeps the page's address the same while the server restarts on another port.
  const url = await startProxy(() => server);

  await scenario("behind a proxy, the page survives a lost connection", async (tab) => {
    server.send("SET before 1"); // The nine stored options are in the memtable too.
    await tab.open(url, "tree");
    await tab.sees("Memtables 10 entries");
    tab.expectFailedRequests(/net::ERR_|status of 503/);
    await server.kill();
    await tab.sees("Connection lost", tab.page.getByRole("alert"));
    await tab.sees("Memtables 10 entries");

    server = await Server.start({}, server.directory);
    server.send("SET after 2", "BEACH.FLUSH");
    await tab.sees("after", tab.region("Tables"));
    await tab.page.getByText("Connection lost").waitFor({ state: "detached" });
  });

  // This test is the last one, because the page's clock cannot be restored.
  await scenario("a hidden tab sends no requests", async (tab) => {
    await tab.page.clock.install();
    await tab.open(url, "tree");
    await tab.page.reload();
    await tab.region("Tables").waitFor();
    const setHidden = (hidden: boolean) =>
      tab.page.evaluate((value) => {
        Object.defineProperty(document, "hidden", { value, configurable: true });
        document.dispatchEvent(new Event("visibilitychange"));
      }, hidden);
    await setHidden(true);
    const counter = await tab.page.evaluateHandle(() => {
      const count = { requests: 0 };
      const original = window.fetch.bind(window);
      window.fetch = (...args) => {
        count.requests++;
        return original(...args);
      };
      return count;
    });
    await tab.page.clock.runFor(60_000);
    assert.deepEqual(await counter.jsonValue(), { requests: 0 });

    await Promise.all([tab.page.waitForRequest(/api\/tree/), setHidden(false)]);
  });
}
