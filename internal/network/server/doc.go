// Package server accepts connections that speak Kafka's protocol, and calls the functions of a [Table] of APIs. It knows no API itself.
//
// Each connection has one reader. It decodes requests and calls their functions in order. A function answers at once or
// later, from any goroutine, with [Request.Reply]. The responses leave in the order of the requests: the reader writes them before it
// waits for more requests, and a worker writes those that are finished while the reader waits. A function must not block for long, so
// a request that has to wait (acks=all, a long poll, a join) is continued by a callback.
//
//	server.go, listeners.go, close.go   listeners and the life of a connection; close_stuck.go: those that wait for a hung disk
//	conn.go, request.go, api.go         from a frame to the function that answers it
//	socket*.go                          reads and writes of a socket
//	suspend.go, poller*.go              the reader of a connection that is not busy has no goroutine
//	authenticate.go, login*.go          clients that log in with a certificate or with SASL
//	replies.go, writer*.go, workers.go  the order of the responses, and which goroutine writes them
//	postpone.go                         work that requests share if they arrive at once
//	mute.go                             clients that exceed a quota
//	budget.go                           the memory of all requests (queued.max.request.bytes)
//	budget_login.go                     the memory of clients that have not logged in
//	admission*.go                       how many connections are accepted, by listener and address
//	wrong_protocol.go, loglimit.go      clients that speak another protocol, and how often the log says so
//
// stats.go has the counters that metrics read, and stats_errors.go those of error codes.
package server
