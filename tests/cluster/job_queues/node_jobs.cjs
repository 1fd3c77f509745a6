// Runs a producer or a worker of BullMQ or of a stream consumer group. README.md describes the arguments.
//
//   node node_jobs.cjs bullmq|stream produce|work SERVERS RECORD_FILE LIMIT_FILE RATE
//
// SERVERS is a list of Sentinel ports, or PORT/DATABASE for a plain connection to one node.
'use strict';
const fs = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { Queue, Worker } = require('bullmq');
const Redis = require('ioredis');

// With JOB_MS, a worker runs one job of that duration at a time, like those of the other libraries.
const JOB_MS = Number(process.env.JOB_MS ?? 0);
const CONCURRENCY = JOB_MS > 0 ? 1 : 10;
const TIMEOUT_MS = 2000; // After this time, another worker may take over an unfinished job.
const READ_OPTIONS = ['COUNT', CONCURRENCY, 'BLOCK', 500, 'STREAMS', 'stream', '>'];

const [kind, role, servers, recordFile, limitFile, rate] = process.argv.slice(2);
const [ports, db] = servers.split('/');
const addresses = ports.split(',').map((port) => ({ host: '127.0.0.1', port: Number(port) }));
const isPlain = db !== undefined;
const connection = isPlain ? { ...addresses[0], db: Number(db) } : { sentinels: addresses, name: 'mymaster' };
const records = fs.openSync(recordFile, 'a');
const record = (number) => void fs.writeSync(records, `${number}\n`);
const log = (error) => console.error(error.message);

async function runJob(number) {
  record(number);
  if (JOB_MS > 0) await sleep(JOB_MS);
}

async function retry(action) {
  for (;;) {
    try {
      return await action();
    } catch (error) {
      log(error);
      await sleep(100);
    }
  }
}

async function produce(add) {
  // The drill for the archive needs the time of each acknowledgement.
  const times = fs.openSync(`${recordFile}.times`, 'a');
  let next = 0;
  let limit = 0;
  const lane = async () => {
    for (;;) {
      const pause = sleep((1000 * CONCURRENCY) / rate);
      if (next >= limit) limit = Number(fs.readFileSync(limitFile, 'utf8'));
      if (next < limit) {
        const number = next++;
        await retry(() => add(number));
        fs.writeSync(times, `${number} ${Date.now()}\n`);
        record(number);
      }
      await pause;
    }
  };
  // The lanes start at different times, so that jobs arrive evenly.
  await Promise.all(Array.from({ length: CONCURRENCY }, (_, i) => sleep((1000 * i) / rate).then(lane)));
}

async function consumeStream() {
  const redis = new Redis(connection).on('error', log);
  const consumer = `worker-${process.pid}`;
  const finish = async (entries) => {
    for (const [, fields] of entries) await runJob(fields[1]);
    if (entries.length > 0) await redis.xack('stream', 'group', ...entries.map(([id]) => id));
  };
  let claimedAt = 0;
  let isStopping = false;
  process.on('SIGTERM', () => (isStopping = true));
  while (!isStopping) {
    await retry(async () => {
      const reply = await redis.xreadgroup('GROUP', 'group', consumer, ...READ_OPTIONS);
      await finish(reply ? reply[0][1] : []);
      if (Date.now() - claimedAt > TIMEOUT_MS / 2) {
        await finish((await redis.xautoclaim('stream', 'group', consumer, TIMEOUT_MS, '0'))[1]);
        claimedAt = Date.now();
      }
    });
  }
  redis.disconnect();
}

if (kind === 'bullmq' && role === 'produce') {
  const queue = new Queue('jobs', { connection }).on('error', log);
  produce((number) => queue.add('job', { number }, { jobId: `job-${number}` }));
} else if (kind === 'bullmq') {
  // By default, BullMQ gives up on a job that has stalled twice. The sharding drill does not break its plain connection,
  // so it keeps the defaults.
  const stalls = { lockDuration: TIMEOUT_MS, stalledInterval: TIMEOUT_MS, maxStalledCount: 100 };
  const options = { connection, concurrency: CONCURRENCY, ...(isPlain && JOB_MS === 0 ? {} : stalls) };
  const worker = new Worker('jobs', (job) => runJob(job.data.number), options).on('error', log);
  process.on('SIGTERM', () => worker.close().then(() => process.exit()));
} else if (role === 'produce') {
  const redis = new Redis(connection).on('error', log);
  produce((number) => redis.xadd('stream', '*', 'number', number));
} else {
  consumeStream();
}
