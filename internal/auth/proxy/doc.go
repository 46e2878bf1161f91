// Package proxy connects HTTP clients to servers, either directly or through the HTTP or SOCKS
// proxy that Java's system properties configure. HTTP clients in servers and tools get their
// transport from [Routes.Transport]. As in Java, the Kafka and ZooKeeper protocols never use a
// proxy.
package proxy
