// Package sasl implements both sides of the SASL mechanisms PLAIN (RFC 4616), SCRAM-SHA-256 and
// SCRAM-SHA-512 (RFC 5802), OAUTHBEARER (RFC 7628), and DIGEST-MD5 (RFC 2831) for ZooKeeper. It
// also parses Java's login configuration (JAAS).
//
// A [Server] or [Client] is the state machine of one login. It does no I/O and has no randomness:
// the caller transports the messages, and must supply a fresh nonce for each login.
//
// An unknown user and a wrong password look the same to the client. Errors are meant for the
// server's log; send the client only the text from [Explain].
package sasl
