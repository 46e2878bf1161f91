// Package listeners has the ports of a node, and the TLS and logins of its connections in both directions.
//
// The caller of [Set.Open] must close both kinds of listeners, and then call [Set.Wait].
//
//	set.go       the listeners of a node, and serving them
//	listen.go    opening ports, and explaining why one cannot be opened
//	follow.go    opening and closing listeners while the broker runs
//	early.go     connections that were accepted before the broker's server ran
//	blocked.go   a listener whose security settings cannot be resolved
//	security.go  TLS of the listeners, and of connections to other nodes
//	nodes.go     TLS of the listeners at which nodes connect to each other
//	login.go     how clients log in here, and how this node logs in at others
//	http.go      the ports for HTTP: their addresses, TLS, and the names that they answer under
//	problems.go  what is wrong with all that
package listeners
