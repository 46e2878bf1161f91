// Package container derives a node's settings from the environment variables and mounted files that
// the container images of Apache Kafka, Confluent and Bitnami accept, so that gregor's image can
// replace them. Start at [Read].
//
// The package departs from these images where security is at stake. A variable that requests TLS or
// a login is applied, refused or reported in a warning. Conflicting security settings for Bitnami's
// image are an error, and there are no default passwords.
package container
