// Package jvm collects the options that the scripts of Apache Kafka or ZooKeeper would pass to
// Java. They come from environment variables, from argument files that the variables name, and from
// files of security properties. This package only reports which options are set, and where; package
// config interprets them.
//
// Values may be passwords, so errors of this package never quote a value.
package jvm
