// Package authorize defines the permissions that each request requires. Every row of the broker's
// API tables names a [Rule]. A rule extracts the resources from a request, and
// [gregor/internal/auth/acl] decides about each resource.
//
// A rule either refuses the whole request, or removes the denied resources from it, so that the
// handler cannot act on them. In the second case the rule returns an amend function, which adds
// their errors to the response, or filters a listing. The caller must run the rule before the
// handler, and amend before it sends the response. A rule panics on a type of request that it does
// not know, and never lets it pass.
//
// A client that may not describe a topic gets the same error whether or not a topic of that name
// exists. [Caller.May] checks a resource that the client has named, and logs a denial.
// [Caller.Sees] checks silently.
package authorize
