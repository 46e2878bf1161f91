// Package topology finds out how many tasks the topology of a streams group has, and which internal topics it needs (KIP-1071).
// Each function takes time about linear in the size of the topology.
//
// Files:
//
//	plan.go         the tasks, the changelog topics, and what is missing
//	repartition.go  the sizes of repartition topics
//	copartition.go  topics that are joined have the same size
//	index.go        look-ups that do not depend on the cluster's topics
//	status.go       what keeps a group from working
package topology
