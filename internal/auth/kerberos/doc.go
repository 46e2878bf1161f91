// Package kerberos implements the SASL mechanism GSSAPI (RFC 4752) with Kerberos 5 (RFC 4121). As
// in Kafka, there is no SASL security layer: encryption is left to TLS. The gokrb5 library provides
// tickets and cryptography.
//
// An [Acceptor] is the server side, and verifies tickets with a keytab. An [Initiator] is the
// client side, and gets tickets from the key distribution center (KDC). Both are configured as in
// Java: by the options of Krb5LoginModule, system properties and krb5.conf. The parsed krb5.conf is
// called the profile.
//
// All acceptors of a process should share one [Replays] cache, or a login that was recorded on one
// listener could be replayed on another.
package kerberos
