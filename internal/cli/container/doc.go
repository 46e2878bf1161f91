// Package container reads the settings of a node from the variables and directories of Apache Kafka's container image.
//
//	settings.go   where settings come from, and the defaults
//	variables.go  variables as properties; key stores and their passwords
//	mounted.go    the other files beside a mounted server.properties
package container
