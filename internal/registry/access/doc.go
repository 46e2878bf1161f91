// Package access authenticates and authorizes the requests to the schema registry. It has no users
// and no ACLs of its own: it accepts the users of a listener of the broker, and asks the broker's
// authorizer for their permissions.
//
// A policy is derived from the broker's settings. It determines whether a login is required, and
// which listeners verify the credentials. The package fails closed: if the settings do not yield a
// valid policy, all requests are refused.
//
// HTTP sends credentials with every request, and hashing a password is expensive. Successful logins
// are therefore cached; a cached login is called a proof. The remaining password checks share a
// limited part of the processors.
//
// A node's web listener checks logins in the same way; see [NewForWeb].
//
// Start reading at [Guard.Admit]. The caller must Close each Guard.
package access
