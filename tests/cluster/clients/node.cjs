// The Node clients of cluster_clients_test.sh: node.cjs ioredis|node-redis sentinel|replicas|cluster ADDRESSES.
const assert = require('node:assert');
const {existsSync} = require('node:fs');
const {setTimeout: sleep} = require('node:timers/promises');

const logError = (error) => console.log(String(error));

async function connect(library, mode, nodes) {
  if (library === 'ioredis') {
    const Redis = require('ioredis');
    // The ready check would refuse a replica, because every node reports the role master.
    const routing = mode === 'replicas' ? {role: 'slave', enableReadyCheck: false} : {};
    const client = mode === 'cluster' ? new Redis.Cluster(nodes)
                                      : new Redis({sentinels: nodes, name: 'mymaster', ...routing});
    return client.on('error', logError);
  }
  const {createCluster, createSentinel} = require('redis');
  const replicaPoolSize = mode === 'replicas' ? 1 : 0;
  const client = mode === 'cluster' ? createCluster({rootNodes: nodes.map((socket) => ({socket}))})
                                    : createSentinel({sentinelRootNodes: nodes, name: 'mymaster', replicaPoolSize});
  await client.on('error', logError).connect();
  return client;
}

async function main(library, mode, addresses) {
  const nodes = addresses.split(',').map((address) => address.split(':'));
  const client = await connect(library, mode, nodes.map(([host, port]) => ({host, port: Number(port)})));
  if (mode === 'replicas') assert.match(await client.info(), /raft_role:follower/);
  const keys = [];
  let errors = 0, afterKill = 0, longestGap = 0, last = Date.now();
  while (afterKill < 200) {
    const killed = existsSync('killed');
    const key = `${library}:${keys.length + errors}`;
    try {
      await client.set(key, key);
      if (mode === 'replicas') assert.strictEqual(await client.get(key), key);
      keys.push(key);
      if (killed) afterKill++;
      if (keys.length > 1) longestGap = Math.max(longestGap, Date.now() - last);
      last = Date.now();
      if (keys.length === 20) console.log('writing');
    } catch (error) {
      if (error instanceof assert.AssertionError) throw error;
      errors++;
      afterKill = 0;
      logError(error);
    }
    await sleep(10);
  }
  for (const key of keys) assert.strictEqual(await client.get(key), key);
  console.log(`verified ${keys.length} keys; ${errors} errors; longest gap ${longestGap} ms`);
  process.exit(0);
}

main(...process.argv.slice(2));
