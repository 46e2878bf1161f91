// Package standby makes a broker wait to replace one of Apache Kafka on ZooKeeper, while `gregor migrate zookeeper` runs.
//
//	standby.go  the steps of the migration that each broker takes
//	dirs.go     what Apache Kafka has left in the log directories
package standby
