// Package proxy finds the way to an HTTP server: directly, or through the proxy that Java's system properties name. Every HTTP client of
// a server or a tool takes its transport from here. Kafka's and ZooKeeper's protocols never use a proxy, as in Java.
//
//	routes.go     which proxy a host is reached through
//	transport.go  connections through an HTTP proxy
//	socks.go      connections through a SOCKS proxy
package proxy
