// Package acl authorizes operations by the rules of Apache Kafka's StandardAuthorizer.
//
// An [Index] is an immutable set of ACLs, organized by resource and by principal. [Index.Decide] is
// a pure function that allocates nothing, and its cost depends only on the ACLs of the resource in
// question. An [Authorizer] keeps an index up to date with the metadata, and applies super.users
// and allow.everyone.if.no.acl.found.
//
// A DENY always overrides an ALLOW. Until the ACLs are loaded, only super users are allowed. A
// resource is called guarded if any ACL matches it, for any principal;
// allow.everyone.if.no.acl.found applies only to unguarded resources.
package acl
