// Package kerberos is the SASL mechanism GSSAPI (RFC 4752) with Kerberos 5 (RFC 4121). It has no security layer, as in Kafka: TLS
// encrypts. Tickets and their cryptography come from gokrb5.
//
//	settings.go       who this process is: the options of Java's Krb5LoginModule
//	profile.go        the format of krb5.conf
//	include.go        where krb5.conf is, and the files that it includes
//	configuration.go  what krb5.conf and Java's properties mean
//	enctypes.go       the types of encryption that are permitted
//	files.go          where the keytab and the ticket cache are
//	keytab.go         the keys of this process
//	acceptor.go       a server's side of a login
//	replays.go        the logins that a server has seen
//	rules.go          from a principal to the name of a user: sasl.kerberos.principal.to.local.rules
//	initiator.go      a client's side of a login
//	tickets.go        how a client gets its tickets
//	messages.go       what both sides send
package kerberos
