// Package runclass implements kafka-run-class. It runs no Java code, but maps the current and
// former class names of Kafka's tools and servers to gregor commands; see [Rewrite].
package runclass
