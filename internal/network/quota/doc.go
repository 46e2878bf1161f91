// Package quota implements Kafka's client quotas: it measures a client's usage, and computes how
// long to throttle the client.
//
// A [Meter] enforces producer_byte_rate, consumer_byte_rate or request_percentage over a sliding
// window. [Buckets] enforces controller_mutation_rate with token buckets. [Limits] selects the
// quota that applies to a user and client id.
//
// The package reads no clock and never sleeps. The caller passes the current time, sends the
// response immediately, and reads no request from the connection during the throttle time.
package quota
