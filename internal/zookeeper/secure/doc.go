// Package secure has TLS and logins between ZooKeeper's clients and servers.
//
// Both sides name their TLS settings as ZooKeeper does, and clients also as Kafka does. A client logs in with SASL
// (DIGEST-MD5) as soon as it has a session, before its first request.
//
//	settings.go         ZooKeeper's TLS settings, as package tls wants them
//	client_settings.go  the settings of a client, by Kafka's names and as system properties
//	jaas.go             the users of a server and of a client in Java's login configuration
//	dialer.go           connections of clients
//	login.go            the client's side of a login
package secure
