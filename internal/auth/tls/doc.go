// Package tls encrypts connections as Kafka's ssl.* settings and Java's properties say, and decides whose certificate is trusted.
//
// A setting that limits protocols, algorithms or peers is honoured, or the settings are refused. Package tls of Go never verifies a
// certificate here: every peer goes through verifier.verify.
//
//	settings.go     the settings, and when they have changed
//	javastores.go   the stores of javax.net.ssl.*
//	store.go        key stores and trust stores
//	policy.go       what the settings allow in a handshake
//	protocols.go    versions, cipher suites and groups; suites13.go: a choice among the suites of TLS 1.3
//	signatures.go   the signatures of handshakes and certificates
//	keys.go         which of several keys is shown
//	server.go       a listener's settings, and their changes; nodes.go: of a listener between nodes
//	handshake.go    the server's side of one handshake, and its session tickets
//	listener.go     accepted connections; https.go: those of an HTTP server
//	client.go       connections that this process makes; host.go: the name of the server
//	verify.go       whether a peer is trusted
//	revocation.go   revoked certificates, also of open connections
//	path.go         chains that Java accepts and Go does not, and why a chain is refused
//	usage.go        what a certificate is for; constraints.go: which names an authority may vouch for
//	explain.go      why a handshake has failed, in plain words; warnings.go: settings that work but are doubtful
//	expiry.go       the certificates whose expiry matters; monitor.go: the problems of all servers and clients of a process
//	dn.go           distinguished names; principal.go: the user of a certificate
package tls
