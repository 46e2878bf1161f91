package broker

// testedPrograms is the section of the compatibility page about the programs that tests run.
const testedPrograms = `## Tested programs

The project's [tests](../testing.md) run these programs against gregor. Some run for every change of gregor. The slower ones run only
for larger changes. A program that is not listed should work too, if it works with Apache Kafka.

| program | version | what the tests do | tested for |
|---|---|---|---|
| Apache Kafka's Java clients and tools | 4.4.0 | produce, consume, administer, log in | every change |
| Kafka Streams | 4.4.0 | count words | every change |
| Kafka Connect | 4.3.0 | the commands of [its page](../applications/kafka-connect.md) | every change |
| confluent-kafka for Python | 2.12.2, 2.16.2 | the consumer protocol of KIP-848; serializers with the schema registry | every change |
| KafkaJS | 2.2.4 | write and read with the schema registry | every change |
| franz-go | 1.22 | the client of most tests | every change |
| kcat (librdkafka) | Debian's | produce and consume; for larger changes also as for brokers 0.8 and 0.9 | every change |
| Java client | 0.10.2 | write and read in a group, with each codec; for larger changes also with TLS and a login | every change |
| Java client | 0.9.0, 0.10.0, 0.11.0 | write and read in a group, with each codec | larger changes |
| kafka-node | 5.0.0 | create a topic, write and read in a group | every change |
| nginx's Lua producer | 0.07 | write | larger changes |
| Flink | 2.2.0, connector 5.0.0 | copy a topic exactly once, while a task, a broker and the job fail | larger changes |
| Spark | 3.5.10 | stream committed records, resume from a checkpoint, read by timestamp | larger changes |
| Debezium for PostgreSQL | 3.7.1 | deliver a snapshot and changes exactly once, while a broker fails | larger changes |
| Spring Kafka | 4.2.0 | retry topics, dead letters and rollbacks, with both group protocols | larger changes |
| Burrow | 1.2.1 | report the lag of a group | larger changes |
`
