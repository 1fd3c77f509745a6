// Searches a built site from a file:// address in Chromium. Fails if a result is missing or badly
// ranked, if a script throws, or if the site sends a request to any host.
//
//   node tests/repo/docs/site_search.cjs CHROMIUM FOLDER
const assert = require("node:assert/strict");
const { pathToFileURL } = require("node:url");
const { chromium } = require("playwright-core");

// Each query must have its page among the first five results.
const EXPECTED = {
  maxmemory: "guides/cache.html",
  "FT.SEARCH": "reference/search-queries.html",
  "--archive": "operations/backup.html",
  BullMQ: "guides/job-queues.html",
  "disk full": "operations/troubleshooting.html",
  TLS: "operations/security.html",
  "fsync durability": "reference/guarantees.html",
  "unsupported commands": "reference/resp.html",
  "python client": "guides/getting-started.html",
  "failover time": "operations/cluster.html",
  "allow remote connections": "operations/server.html",
  "start on boot": "operations/install.html",
  "where are the logs": "operations/monitoring.html",
  "skip list radix": "internals/decisions/0003-memtable-structure.html",
};

// Types the query, and returns the locator of its results.
async function search(page, query) {
  const results = page.locator("body > div:not([class]) ol a");
  await page.getByRole("combobox").fill("qqqqqqqq");
  await results.first().waitFor({ state: "detached" });
  await page.getByRole("combobox").fill(query);
  await results.first().waitFor();
  return results;
}

async function pagesOf(results, site) {
  const addresses = await results.evaluateAll((links) => links.map((link) => link.href));
  return addresses.map((address) => address.slice(site.length).replace(/[?#].*/, ""));
}

async function checkSearch(page, site) {
  await page.goto(`${site}guides/getting-started.html`);
  await page.locator(".md-search__button").click();
  for (const [query, expected] of Object.entries(EXPECTED)) {
    const pages = await pagesOf(await search(page, query), site);
    assert.ok(pages.slice(0, 5).includes(expected), `${query} finds ${pages}`);
  }

  // Many headings of the internals have this word, so the engine alone would rank them first.
  const results = await search(page, "compaction");
  const total = parseInt(await page.getByText(/^\d+ results$/).textContent());
  for (let shown; (shown = await results.count()) < total; ) {
    await results.last().scrollIntoViewIfNeeded();
    await results.nth(shown).waitFor();
  }
  const books = (await pagesOf(results, site)).map((name) => (/^(internals|source)\//.test(name) ? "i" : "u"));
  assert.match(books.join(""), /^u+i+$/, "the user manual comes before all other pages");
  assert.doesNotMatch((await results.allTextContents()).join(), /<p>/, "the excerpts show no markup");

  const [first] = await pagesOf(results, site);
  await results.first().click();
  await page.waitForURL((url) => url.href.startsWith(site + first));
}

async function main(executablePath, folder) {
  const browser = await chromium.launch({ executablePath, args: ["--disable-gpu", "--disable-quic"] });
  try {
    const page = await browser.newPage({ offline: true });
    page.setDefaultTimeout(120_000);
    const problems = [];
    page.on("pageerror", (error) => problems.push(error.message));
    page.on("request", (request) => /^(file|blob|data):/.test(request.url()) || problems.push(request.url()));
    await checkSearch(page, pathToFileURL(`${folder}/`).href);
    assert.deepEqual(problems, []);
  } finally {
    await browser.close();
  }
}

main(...process.argv.slice(2));
