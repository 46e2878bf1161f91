// Package decide implements the rules of the registry. Given a state and a request, a [Decider]
// returns the response and the records to append. It performs no I/O, so a request can be decided
// again if another writer appends first.
//
// A scope is a subject or a context. A live version is a version that is not soft-deleted. To open
// a schema is to resolve its references, so that it can be parsed on demand.
//
// The calling code must check the permission on the subject that the request names. This package
// checks the permissions on all other subjects that the request touches, for example through
// references, ids or aliases. It keeps the text of schemas that the client may not read out of
// responses and errors.
//
// Start reading at [Decider.Register].
package decide
