package broker

// testedPrograms is the section of docs/reference/compatibility.md about the programs that tests run.
const testedPrograms = `## Tested programs

The gate runs for each change, and the soak for each larger one ([testing](../testing.md)).

| program | version | what the tests do | where |
|---|---|---|---|
| Apache Kafka's Java clients and tools | 4.4.0 | produce, consume, administer, log in | gate |
| Kafka Streams | 4.4.0 | count words | gate |
| Kafka Connect | 4.3.0 | the commands of [its page](../applications/kafka-connect.md) | gate |
| confluent-kafka for Python | 2.12.2, 2.16.2 | the consumer protocol of KIP-848; serializers with the schema registry | gate |
| KafkaJS | 2.2.4 | write and read with the schema registry | gate |
| franz-go | 1.22 | the client of most tests | gate |
| kcat (librdkafka) | Debian's | produce and consume; in the soak also as for brokers 0.8 and 0.9 | gate |
| Java client | 0.10.2 | write and read in a group, with each codec; in the soak also with TLS and a login | gate |
| Java client | 0.9.0, 0.10.0, 0.11.0 | write and read in a group, with each codec | soak |
| kafka-node | 5.0.0 | create a topic, write and read in a group | gate |
| nginx's Lua producer | 0.07 | write | soak |
| Flink | 2.2.0, connector 5.0.0 | copy a topic exactly once, while a task, a broker and the job fail | soak |
| Spark | 3.5.10 | stream committed records, resume from a checkpoint, read by timestamp | soak |
| Debezium for PostgreSQL | 3.7.1 | deliver a snapshot and changes exactly once, while a broker fails | soak |
| Spring Kafka | 4.2.0 | retry topics, dead letters and rollbacks, with both group protocols | soak |
| Burrow | 1.2.1 | report the lag of a group | soak |
`
