// Package registry tests the schema registry in whole brokers.
//
// The tests send requests to a cluster of three processes. They cover:
//
//   - Confluent's responses, with each request sent to a different broker;
//   - concurrent registrations while brokers are killed;
//   - a schemas topic that another registry wrote, and compaction;
//   - the changes to that topic that an operator must not make;
//   - the validation of records with and without a registered schema;
//   - logins, ACLs and the audit log;
//   - `gregor schemas`, and the console producer and consumer.
//
// Add a test here if it needs whole brokers, and to internal/registry otherwise. To run the tests:
//
//	go test ./test/features/registry
package registry
