// Package access decides who may use the schema registry. It has no users and no ACLs of its own: whoever can log in at a listener of
// the broker can log in here, and the broker's authorizer decides the rest.
//
// The caller must Close each Guard.
//
//	settings.go  the settings, and those that would protect nothing
//	policy.go    whether a login is needed, and which listeners decide about it
//	guard.go     admits requests, with the policy of the current settings
//	login.go     passwords, tokens and certificates
//	proofs.go    remembers the logins that have succeeded
//	turns.go     shares a part of the processors among those whose passwords must be hashed
//	caller.go    what a client may do
//	events.go    what goes into the log and the audit log
package access
