// Package sasl is how clients log in: SASL with the mechanisms PLAIN (RFC 4616), SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802), and
// DIGEST-MD5 (RFC 2831) for ZooKeeper.
//
// It is pure: messages come in and go out as bytes. Whoever owns the connection sends them, in SaslAuthenticate requests.
//
//	sasl.go                        what a server and a client do in turn, whatever the mechanism
//	plain.go                       PLAIN
//	scram.go                       what is stored of a password, and the signatures that prove that one knows it
//	scram_server.go                a server's exchange
//	scram_decoy.go                 what a client gets to see of a user that does not exist
//	scram_client.go                a client's exchange
//	scram_message.go               the attributes of SCRAM's messages
//	digest_server.go               a ZooKeeper server's exchange
//	digest_client.go               the exchange of a client of ZooKeeper
//	digest_message.go              the attributes of DIGEST-MD5's messages
//	jaas.go                        Java's login configuration (JAAS), as a setting and as a file
//	settings.go                    which login configuration applies to a listener or a client
package sasl
