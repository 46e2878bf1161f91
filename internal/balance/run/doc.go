// Package run looks at a cluster and carries a goal out, only through Kafka's APIs.
//
//	client.go   the way to the brokers
//	options.go  what a caller chooses, and what it is told
//	look.go     the cluster as the planner knows it
//	execute.go  a run
package run
