// Package tiered tests tiered storage from outside: nodes as processes, Kafka's protocol and tools, and SeaweedFS or a directory as the store.
//
//	tiered_test.go   which case runs on which kind of cluster
//	cluster_test.go  the clusters: with a controller of its own, on ZooKeeper, and with TLS and ACLs
//	store_test.go    the bucket, and a proxy that takes it down
//	topic_test.go    a topic with tiering, and what a client can learn about it
//	cases_test.go    what needs only a topic of its own
//	metrics_test.go  Kafka's metrics
//	brokers_test.go  what needs the whole cluster: quotas, restarts, a replaced broker, an unclean election
//	faults_test.go   a store that is down, a wrong bucket and a wrong key
//	restore_test.go  a drill, a restore, and a restore of the restored cluster
//	schemas_test.go  the schemas that those restores bring back
//	takeover_test.go when a cluster may take the prefix over
//	check_test.go    missing, damaged and orphaned objects
package tiered
