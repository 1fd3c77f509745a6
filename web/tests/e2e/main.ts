// Runs all browser tests in one tab, because starting Chromium takes longer than most tests.
import assert from "node:assert/strict";
import { test } from "node:test";
import { killAllPrograms } from "../support/programs";
import { launchBrowser, type Scenario, Tab } from "../support/tab";
import { archiveTests } from "./archive";
import { clusterTests } from "./cluster";
import { connectionTests } from "./connection";
import { directoryTests } from "./directory";
import { documentTests } from "./documents";
import { keyTests } from "./keys";
import { loginTests } from "./login";
import { onCallTests } from "./on-call";
import { queueTests } from "./queues";
import { shardTests } from "./shards";
import { treeTests } from "./tree";

const GROUPS = {
  tree: treeTests,
  keys: keyTests,
  documents: documentTests,
  oncall: onCallTests,
  queues: queueTests,
  archive: archiveTests,
  login: loginTests,
  directory: directoryTests,
  cluster: clusterTests,
  shards: shardTests,
  connection: connectionTests,
};

test("the inspector", async (context) => {
  const browser = await launchBrowser();
  try {
    const tab = await Tab.create(browser);
    for (const [group, tests] of Object.entries(GROUPS)) {
      if (!new RegExp(process.env.ONLY ?? "").test(group)) continue;
      // The tests of a group build on each other, and a failed test waits for a long timeout, so
      // the first failure ends the run.
      const scenario: Scenario = async (name, body) => {
        const result = { passed: false };
        await context.test(`${group}: ${name}`, async () => {
          await tab.check(() => body(tab));
          result.passed = true;
        });
        assert(result.passed, "the remaining tests were not run");
      };
      try {
        await tests(scenario);
        await tab.leave();
      } finally {
        await killAllPrograms();
      }
    }
  } finally {
    await browser.close();
  }
});
