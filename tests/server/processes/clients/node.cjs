// For clients_test.sh: node.cjs ioredis|redis PORT.
const assert = require('node:assert');
const {once} = require('node:events');

async function main(name, port) {
  const library = require(name);
  const url = `redis://127.0.0.1:${port}/2`;
  const client = name === 'ioredis' ? new library(url) : await library.createClient({url}).connect();
  const numbers = await Promise.all(Array.from({length: 100}, () => client.incr('n')));
  assert.deepStrictEqual(numbers, numbers.map((_, i) => i + 1));
  await client.watch('n');
  const replies = await client.multi().incr('n').set('brief', '1').expire('brief', 1).exec();
  assert.deepStrictEqual(replies.flat().filter((reply) => reply !== null), [101, 'OK', 1]);
  while (await client.get('brief')) continue;

  client.on('error', () => {});  // a server that is killed is worth one
  const back = new Promise((resolve) => client.once('ready', resolve));
  console.log('restart');
  await Promise.all([back, once(process.stdin, 'data')]);
  assert.strictEqual(await client.incr('n'), 102);
  await client.quit();
  console.log('done');
  process.exit(0);
}

main(...process.argv.slice(2));
