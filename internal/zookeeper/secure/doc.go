// Package secure provides TLS and SASL logins for connections between ZooKeeper clients and
// servers.
//
// [TLSSettings] translates ZooKeeper's TLS settings for [gregor/internal/auth/tls]. Clients may
// also use Kafka's names for these settings. A malformed security setting is an error, and is never
// treated as off.
//
// A [Dialer] returns connections that log in with SASL (DIGEST-MD5) right after the session
// handshake, so the ZooKeeper client on top needs no SASL support. That client must read the
// connect response before it sends any request.
package secure
