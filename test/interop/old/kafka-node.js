// Usage: node kafka-node.js BROKER TOPIC
// Creates the topic. Then, for each codec, writes ten records and reads them with a new member of one group.
const assert = require('assert');
const { once } = require('events');
const { promisify } = require('util');
const kafka = require('kafka-node');

const [kafkaHost, topic] = process.argv.slice(2);
const call = (object, method, ...args) => promisify(object[method]).apply(object, args);

async function read(count) {
  const group = new kafka.ConsumerGroup({ kafkaHost, groupId: topic, fromOffset: 'earliest', autoCommit: false }, topic);
  const values = [];
  await new Promise((resolve, reject) => {
    group.on('error', reject);
    group.on('message', (message) => values.push(message.value));
    group.on('done', () => values.length >= count && resolve());
  });
  await call(group, 'commit', true);
  await call(group, 'close', false);
  return values;
}

async function main() {
  const client = new kafka.KafkaClient({ kafkaHost });
  const producer = new kafka.Producer(client, { requireAcks: -1, ackTimeoutMs: 60000 });
  await once(producer, 'ready');
  assert.deepStrictEqual(await call(client, 'createTopics', [{ topic, partitions: 1, replicationFactor: 1 }]), []);
  await call(client, 'refreshMetadata', [topic]);
  for (const attributes of [0, 1]) {
    const messages = Array.from({ length: 10 }, (_, i) => `${attributes}-${i}`);
    await call(producer, 'send', [{ topic, attributes, messages: [...messages] }]);
    assert.deepStrictEqual(await read(messages.length), messages);
  }
  process.exit(0);
}

main();
