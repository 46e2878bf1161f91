// KafkaJS with its client for registries: kafkajs.js write|read BOOTSTRAP REGISTRY
//
// write sends one order to each topic. read expects those, and the two that the console producer has added.
const assert = require('node:assert')
const { Kafka, Partitioners, logLevel } = require('kafkajs')
const { SchemaRegistry } = require('@kafkajs/confluent-schema-registry')

const [action, bootstrap, host] = process.argv.slice(2)
const kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.WARN })
const registry = new SchemaRegistry({ host })
const order = { price: { cents: 250 } }

const record = (name, field, type) => JSON.stringify({ type: 'record', namespace: 'shop', name, fields: [{ name: field, type }] })
const object = ($id, properties) => JSON.stringify({ $id, type: 'object', properties })
const topics = {
  avro: { type: 'AVRO', name: 'shop.Money', money: record('Money', 'cents', 'int'), schema: record('Order', 'price', 'shop.Money') },
  'json-schema': {
    type: 'JSON',
    name: 'https://shop.example/money',
    money: object('https://shop.example/money', { cents: { type: 'integer' } }),
    schema: object('https://shop.example/order', { price: { $ref: 'https://shop.example/money' } }),
  },
  protobuf: {
    type: 'PROTOBUF',
    name: 'money.proto',
    money: 'syntax = "proto3"; package shop; message Money { int32 cents = 1; }',
    schema: 'syntax = "proto3"; package shop; import "money.proto"; message Order { Money price = 1; }',
  },
}

async function write() {
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  await producer.connect()
  for (const [topic, { type, name, money, schema }] of Object.entries(topics)) {
    await registry.register({ type, schema: money }, { subject: `${topic}-money` })
    const references = [{ name, subject: `${topic}-money`, version: 1 }]
    const { id } = await registry.register({ type, schema, references }, { subject: `${topic}-value` })
    assert.strictEqual(await registry.getLatestSchemaId(`${topic}-value`), id)
    await producer.send({ topic, messages: [{ value: await registry.encode(id, order) }] })
  }
  await producer.disconnect()
}

async function read() {
  const consumer = kafka.consumer({ groupId: 'kafkajs', maxWaitTimeInMs: 50 })
  await consumer.connect()
  await consumer.subscribe({ topics: Object.keys(topics), fromBeginning: true })
  const values = []
  await new Promise((done) => {
    consumer.run({ eachMessage: async ({ message }) => values.push(message.value) === Object.keys(topics).length + 2 && done() })
  })
  await consumer.disconnect()
  for (const value of values) {
    assert.strictEqual(JSON.stringify(await registry.decode(value)), JSON.stringify(order))
  }
}

const actions = { write, read }
actions[action]()
