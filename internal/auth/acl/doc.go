// Package acl decides what a client may do, as Apache Kafka's StandardAuthorizer does.
//
// An [Index] has the access control entries (ACLs) of the metadata by the resource that they are for. It is immutable, and
// [Index.Decide] is a pure function over it. A decision costs what the ACLs of the one resource cost, whatever the others have, and
// allocates nothing.
//
// An [Authorizer] is an index that follows the metadata, with the settings super.users and allow.everyone.if.no.acl.found.
//
// Where things are:
//
//	index.go        the ACLs by resource, and how they change
//	byprincipal.go  the ACLs by principal
//	decide.go       one operation on one resource
//	anyresource.go  one operation on any resource of a type (KIP-679)
//	subjects.go     one operation on a subject of the schema registry
//	filter.go       which ACLs a request selects
//	select.go       finds those in an index
//	host.go         hosts of ACLs: addresses and ranges of addresses (KIP-1276)
//	names.go        operations and resource types in Kafka's words
//	authorizer.go   the settings, and the index in force
package acl
