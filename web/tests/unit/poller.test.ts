import assert from "node:assert/strict";
import { test } from "node:test";
import { Poller } from "../../src/lib/poller";
import { Store } from "../../src/lib/store";

/** Returns a poller whose runs and timers end only when the test says so. */
function controlled(isVisible = true) {
  const visible = new Store(isVisible);
  const runs: ((delay: number | null) => void)[] = [];
  const timers = new Set<() => void>();
  const poller = new Poller(
    () => new Promise((resolve) => runs.push(resolve)),
    visible,
    (callback) => {
      timers.add(callback);
      return () => timers.delete(callback);
    },
  );
  const finish = async (delay: number | null) => {
    runs.at(-1)?.(delay);
    await Promise.resolve();
  };
  const fireTimers = () => [...timers].forEach((callback) => callback());
  return { poller, visible, runs, timers, finish, fireTimers };
}

test("a poller waits while the page is hidden, and then catches up once", async () => {
  const { visible, runs, finish, fireTimers } = controlled(false);
  assert.equal(runs.length, 0);
  visible.set(true);
  await finish(1000);
  visible.set(false);
  fireTimers();
  assert.equal(runs.length, 1);
  visible.set(true);
  assert.equal(runs.length, 2);
});

test("a refresh during a run starts one more run after it", async () => {
  const { poller, runs, timers, finish } = controlled();
  poller.refresh();
  poller.refresh();
  assert.equal(runs.length, 1);
  await finish(1000);
  await finish(null);
  assert.deepEqual([runs.length, timers.size], [2, 0]);
});

test("a poller that stops during a run sets no timer", async () => {
  const { poller, timers, finish } = controlled();
  poller.stop();
  await finish(1000);
  assert.equal(timers.size, 0);
});
