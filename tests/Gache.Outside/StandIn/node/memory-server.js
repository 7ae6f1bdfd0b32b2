// Starts and stops a server as a test suite does. REDISMS_SYSTEM_BINARY names the program.
const assert = require('node:assert');
const { execFileSync } = require('node:child_process');
const { RedisMemoryServer } = require('redis-memory-server');
const RedisBinary = require('redis-memory-server/lib/util/RedisBinary').default;

// The package would fetch and build Redis if it did not accept the program.
assert.ok(RedisBinary.getDownloadPath);
RedisBinary.getDownloadPath = () => assert.fail('the package wants to download Redis');

async function main() {
  const server = await RedisMemoryServer.create();
  const port = await server.getPort();
  const ask = (...command) => execFileSync('redis-cli', ['-p', port, ...command], { encoding: 'utf8' }).trim();
  try {
    assert.match(ask('INFO', 'server'), /gache_version/);
    assert.deepEqual([ask('SET', 'a', '1'), ask('GET', 'a'), ask('FLUSHALL'), ask('DBSIZE')], ['OK', '1', 'OK', '0']);
  } finally {
    await server.stop();
  }
  console.log('passed');
}

main();
