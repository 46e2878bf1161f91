// Package zookeeper is a standalone ZooKeeper server. It implements the client protocol of ZooKeeper 3.8. Package
// tree has its state machine, package storage its files.
//
// One goroutine, the event loop, handles all requests in the order of their arrival, so each request sees the results
// of earlier ones. Answers are sent in the same order, but only when the transactions that they depend on are on
// disk. One fsync releases all answers that wait for it.
//
// The caller must call [Server.Close], and should watch [Server.Done]: the server stops if a write to its disk fails.
//
// Where things are:
//
//	server.go, config.go, settings.go, listen.go  start, configuration, ports
//	config_java.go                                settings as system properties of Java
//	hooks.go                                      other ports and files, for a simulation
//	config_secure.go, secure_conn.go, login.go    TLS, and who a client is
//	conn.go, handshake.go, limiter.go             a connection, and limits for waiting requests
//	loop.go, answer.go, expiry.go                 the event loop: requests, answers, session timeouts
//	load.go, snapshot.go                          the data directory
//	words.go, mntr.go, stats.go                   four-letter words
package zookeeper
