// Writes three orders to the topic "orders", and reads them in the group "billing".
import { readFileSync } from "node:fs";
import { Kafka, Partitioners, logLevel } from "kafkajs";

const orders = { ann: "2 coffees", bob: "1 tea", eve: "3 cakes" };

const { KAFKA_BOOTSTRAP_SERVERS = "localhost:9092", KAFKA_USERNAME, KAFKA_PASSWORD, KAFKA_CA_FILE } = process.env;
const settings = { brokers: KAFKA_BOOTSTRAP_SERVERS.split(","), logLevel: logLevel.WARN };
if (KAFKA_USERNAME) {
  settings.ssl = { ca: [readFileSync(KAFKA_CA_FILE, "utf8")] };
  settings.sasl = { mechanism: "scram-sha-512", username: KAFKA_USERNAME, password: KAFKA_PASSWORD };
}
const kafka = new Kafka(settings);

// Writes the orders, and returns the partition and the offset of each.
async function produce() {
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  const written = new Set();
  try {
    await producer.connect();
    for (const [key, value] of Object.entries(orders)) {
      // send throws an error if the record cannot be delivered.
      const [{ partition, baseOffset }] = await producer.send({ topic: "orders", messages: [{ key, value }] });
      console.log(`wrote ${key} to partition ${partition} at offset ${baseOffset}`);
      written.add(`${partition}/${baseOffset}`);
    }
  } finally {
    await producer.disconnect();
  }
  return written;
}

// Prints orders until it has seen all unread ones. A service would run until it is stopped.
async function consume(unread) {
  const consumer = kafka.consumer({ groupId: "billing", maxWaitTimeInMs: 500 });
  try {
    await consumer.connect();
    await consumer.subscribe({ topics: ["orders"], fromBeginning: true }); // a new group begins with the oldest record
    await new Promise((resolve, reject) => {
      consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || reject(payload.error));
      // KafkaJS commits a record's offset only after eachMessage has returned.
      const eachMessage = async ({ partition, message }) => {
        console.log(`read ${message.key}: ${message.value}`);
        unread.delete(`${partition}/${message.offset}`);
        if (unread.size === 0) resolve();
      };
      consumer.run({ eachMessage }).catch(reject);
    });
  } finally {
    await consumer.disconnect();
  }
}

try {
  await consume(await produce());
} catch (error) {
  console.error(`${error.name}: ${error.message}`);
  process.exitCode = 1;
}
