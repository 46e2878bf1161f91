// Package tls configures TLS from Kafka's ssl.* settings and Java's security properties, and
// verifies the certificates of peers.
//
// A [Server] secures a listener, and a [Client] secures outgoing connections. Both reload their
// settings and their stores (the key store and the trust store) when these change, and keep the
// previous configuration if the new one is invalid. A [Monitor] reports expiring certificates and
// failed reloads.
//
// Two invariants hold:
//   - A setting that restricts protocols, algorithms or peers is either enforced, or the
//     configuration is refused. It is never ignored.
//   - Every peer certificate goes through verifier.verify, which applies Java's rules. The built-in
//     verification of crypto/tls is always turned off.
//
// In this package an authority is a CA, and an anchor is a certificate in the trust store. A
// listener between nodes is the inter-broker or controller listener; see [NewNodeServer].
package tls
