// Package migrate implements `gregor migrate`, which guides the move of a running cluster from
// Apache Kafka to gregor, or back.
//
// A node either switches its program in place, or is replaced: the leaving broker hands its
// replicas to a new broker, its successor. The user starts and stops all processes. The tool
// announces each step when it is safe, moves replicas, and unregisters brokers.
//
// The tool stores no state. It polls the cluster, and goal.steps derives the remaining steps from
// the latest state alone. A run can therefore be interrupted at any point, and the next run can
// continue in either direction. The main loop is guide.run.
//
// Package znodes migrates clusters of Apache Kafka that use ZooKeeper.
package migrate
