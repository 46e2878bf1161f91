// Package perf is kafka-producer-perf-test, kafka-consumer-perf-test, kafka-share-consumer-perf-test and kafka-e2e-latency.
//
//	producer*.go  the producer; payload.go: what it sends; stats.go: rates and latencies
//	consumer*.go  the consumer; date.go: --date-format
//	share*.go     the share consumers
//	latency*.go   kafka-e2e-latency
//	metrics.go    --print-metrics
package perf
