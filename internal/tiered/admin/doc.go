// Package admin is the client through which the tiered storage tools inspect and change a cluster.
// It uses only Kafka's protocol, with the permissions of the user who runs the tool.
//
// Most methods of [Client] retry transient errors for up to [RetryTimeout], and an authorization
// error names the missing permission. [Catalog] reads and writes the list of remote segments in
// __remote_log_metadata, and applies its records by the same rules as a broker.
package admin
