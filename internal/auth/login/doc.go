// Package login connects the SASL mechanisms to a node's settings and to the cluster's metadata.
//
// A [Listener] holds the mechanisms and credentials with which the clients of one listener log in.
// A [Table] has the Listeners that are in force on a server, and follows changes of the settings.
// A [Client] logs this node in to other nodes. [Shared] holds the state that spans listeners and
// configuration changes: the keys of OAuth providers, and the Kerberos replay cache. The caller
// passes each new Listener to [Shared.Attach].
//
// Invalid settings yield a Listener without mechanisms, so that nobody can log in. A failed login
// does not reveal whether the user exists, because an unknown SCRAM user gets a decoy credential
// that imitates the credential of a real user. That real user is called the model.
package login
