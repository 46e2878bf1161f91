// Package perf implements kafka-producer-perf-test, kafka-consumer-perf-test,
// kafka-share-consumer-perf-test and kafka-e2e-latency. They print their results in Kafka's
// formats, but measure with franz-go rather than the Java client.
package perf
