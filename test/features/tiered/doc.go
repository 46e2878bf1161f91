// Package tiered tests tiered storage from outside: nodes as processes, Kafka's protocol and tools,
// and SeaweedFS or a directory as the store.
//
//	go test ./test/features/tiered   # with a directory
//	make s3                          # with SeaweedFS
//
// The clusters have a dedicated controller, run on ZooKeeper, or use TLS and ACLs. Some cases need
// only a tiered topic of their own, and check what a client can observe. The tests also cover:
//
//   - Kafka's metrics, quotas, restarts, a replaced broker and an unclean election;
//   - a store that a proxy makes unavailable, a wrong bucket and a wrong key;
//   - a restore drill, a restore, and a restore of the restored cluster, including the schemas;
//   - the conditions under which a cluster may take over the prefix in the store;
//   - missing, damaged and orphaned objects.
//
// To add a case, list it in tiered_test.go, which assigns the cases to the kinds of clusters.
package tiered
