// Package container reads the settings of a node from the variables and directories of the container images of Apache Kafka,
// Confluent and Bitnami.
//
//	settings.go           where settings come from, and the defaults
//	variables.go          variables as properties; key stores and their passwords
//	mounted.go            the other files beside a mounted server.properties
//	listeners.go          the listeners that the properties name
//	bitnami.go            Bitnami's variables, directories and defaults
//	bitnami_logins.go     its users and passwords
//	bitnami_stores.go     its certificates
//	bitnami_zookeeper.go  its connection to ZooKeeper
//	registry.go           the schema registry and the console
//	zookeeper.go          the variables of ZooKeeper's images, which are refused
package container
