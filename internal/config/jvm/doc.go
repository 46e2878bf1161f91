// Package jvm finds the options that Apache Kafka's or ZooKeeper's scripts would give to Java: in variables, in the files of
// arguments that these name, and in files of security properties. It says what is set and where. Package config decides what that means.
//
// Values may be passwords, so no error of this package has one.
//
//	options.go   the variables, in Java's order of precedence
//	words.go     how variables and files of arguments are split into words
//	security.go  files of security properties
package jvm
