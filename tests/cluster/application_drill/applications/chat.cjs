// A chat whose messages a BullMQ worker renders, and whose two Socket.IO servers share the Redis adapter.
//
//   node chat.cjs serve|relay|work
//
// "serve" answers the drill. "relay" is the second server, and also runs the only browser.
'use strict';
const http = require('node:http');
const { createAdapter } = require('@socket.io/redis-adapter');
const { Queue, Worker } = require('bullmq');
const Redis = require('ioredis');
const { Server } = require('socket.io');
const { io: openBrowser } = require('socket.io-client');

const host = '127.0.0.1';
const sentinels = (process.env.SENTINEL_PORTS.match(/\d+/g) ?? []).map((port) => ({ host, port: Number(port) }));
const connection = {
  password: process.env.PASSWORD,
  ...(sentinels.length > 0 ? { sentinels, name: 'mymaster' } : { host, port: Number(process.env.REDIS_PORT) }),
};
const log = (error) => console.error(error.message);

function attachSocketIo(server) {
  const connect = () => new Redis(connection).on('error', log);
  return new Server(server, { adapter: createAdapter(connect(), connect()) });
}

function serve() {
  const queue = new Queue('messages', { connection }).on('error', log);
  const server = http.createServer(async (request, response) => {
    try {
      response.end(await answer(request.method, request.url.slice(1)));
    } catch (error) {
      log(error);
      response.writeHead(500).end(error.message);
    }
  });
  const io = attachSocketIo(server);

  async function answer(method, number) {
    const jobId = `message-${number}`;
    if (method === 'POST') return void (await queue.add('render', { number }, { jobId }));
    const job = await queue.getJob(jobId);
    if (!job?.returnvalue) throw new Error(`The job is ${await queue.getJobState(jobId)}.`);
    // The result returns only if the broadcast reaches the browser of the other server.
    return (await io.timeout(2000).emitWithAck('show', job.returnvalue)).join();
  }
  server.listen(process.env.HTTP_PORT, host);
}

function relay() {
  const server = http.createServer();
  attachSocketIo(server);
  server.listen(0, host, () => {
    openBrowser(`http://${host}:${server.address().port}`).on('show', (text, confirm) => confirm(text));
  });
}

function work() {
  const options = { connection, concurrency: 4, lockDuration: 5000, stalledInterval: 2000 };
  const worker = new Worker('messages', async (job) => `result ${job.data.number}`, options).on('error', log);
  process.on('SIGTERM', () => worker.close().then(() => process.exit()));
}

({ serve, relay, work })[process.argv[2]]();
