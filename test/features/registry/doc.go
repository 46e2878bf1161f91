// Package registry tests the schema registry in whole brokers.
//
//	cluster_test.go     three processes with the registry, and requests to them
//	answers_test.go     Confluent's answers, each from another broker
//	failover_test.go    concurrent registrations while brokers are killed
//	topic_test.go       the topic of another registry, and compaction
//	guard_test.go       what an operator may not do to the topic
//	validation_test.go  records with and without a registered schema
//	security_test.go    logins, ACLs and the audit log; security_kit_test.go: their brokers and clients
//	tools_test.go       gregor schemas, and the console producer and consumer
package registry
