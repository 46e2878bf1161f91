// Package cluster implements the tools that concern a cluster as a whole: kafka-cluster,
// kafka-metadata-quorum (including the voter changes of KIP-853), kafka-features and
// kafka-broker-api-versions.
package cluster
