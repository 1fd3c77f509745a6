// Adds jobs to a BullMQ queue while a worker processes them, and prints the seconds that they took.
//
//   node bullmq_rate.cjs PORT JOBS
'use strict';
const assert = require('node:assert');
const { Queue, Worker } = require('bullmq');

const CONCURRENCY = 50;
const [port, jobs] = process.argv.slice(2).map(Number);
const connection = { host: '127.0.0.1', port };

function fail(error) {
  console.error(error);
  process.exit(1);
}

async function main() {
  const name = `rate-${process.pid}`;
  const queue = new Queue(name, { connection }).on('error', fail);
  const seen = new Set();
  const worker = new Worker(name, async (job) => void seen.add(job.data.number), {
    connection,
    concurrency: CONCURRENCY,
    removeOnComplete: { count: 1000 },
  }).on('error', fail);
  await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);

  let completed = 0;
  const finished = new Promise((resolve) => worker.on('completed', () => ++completed === jobs && resolve()));
  let next = 0;
  const produce = async () => {
    while (next < jobs) await queue.add('job', { number: next++, text: 'x'.repeat(100) });
  };
  const start = performance.now();
  await Promise.all([finished, ...Array.from({ length: CONCURRENCY }, produce)]);
  const seconds = (performance.now() - start) / 1000;

  assert.equal(seen.size, jobs);
  console.log(seconds);
  await Promise.all([worker.close(), queue.close()]);
}

main().catch(fail);
