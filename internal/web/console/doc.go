// Package console is the web console: an http.Handler that shows and changes a cluster.
//
// It has no private API. Each session is a Kafka client with the name and password of its user, so the brokers apply that user's
// ACLs and quotas.
//
// Where things are:
//
//	console.go    the options, the routes, and Close
//	guard.go      what every request must pass: host, origin, size
//	limit.go      how much work runs at one time
//	login.go      logging in and out
//	sessions.go   who is logged in, and for how long
//	registry.go   which login a session has at the schema registry
//	serve.go      pages and actions
//	audit.go      logins and actions in the audit log
//	stream.go     live sections, as server-sent events
//	pages/        what each page shows, and what each action does
//	background/   the balancing or decommission that is running, and the doctor's checks
//	cluster/      the Kafka client
//	codec/        keys and values as text
//	view/         HTML, style and script
package console
