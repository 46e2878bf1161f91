// Package topology computes how many tasks the topology of a streams group has, and which internal
// topics it needs (KIP-1071). Start at [Resolve].
//
// The size of a topic is its number of partitions, and the widest topic is the topic with the most
// partitions. Sizes propagate from the source topics through the repartition topics to the tasks
// and their changelogs. The topics of a copartition group are joined, and must have the same size.
//
// The computed sizes must equal Apache Kafka's, even where Kafka's depend on iteration order.
// Otherwise a migrated application would find its internal topics incorrectly partitioned. Clients
// choose the topology, so each function takes roughly linear time in the topology's size.
package topology
