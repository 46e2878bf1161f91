// Package console is the web console: an http.Handler that shows and changes a cluster.
//
// It has no private API. Each session is a Kafka client with the name and password of its user, so the brokers apply that user's
// ACLs and quotas.
//
// The console must not slow its broker down. It takes 64 requests at a time, 4 logins a second and forms of 256 KiB. It works on 3 pages
// or actions and 1 search or plan at once, and each then rests as long as it took, up to a second. One step of a search ends after 32 MiB
// or 2 s, and waits at most 2.5 s for a registry. All sessions together keep about 64 MiB of schemas, for up to five minutes. The
// doctor's checks run only while somebody looks at them: once a minute, plus 10 s for each 1,000 partitions.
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
