// Package admin is how the tools of tiered storage see and change a cluster. It uses only Kafka's APIs.
//
//	client.go   requests, their errors, and retries
//	cluster.go  brokers, topics, and the offsets of partitions
//	records.go  reads and writes the records of a partition
//	catalog.go  reads and writes __remote_log_metadata
//	token.go    compares the claim of a prefix with that topic
//	topics.go   creates topics, and reads and removes settings
//	groups.go   sets the offsets and settings of groups
//	transactions.go  ends open transactions
package admin
