// Package server accepts connections that speak Kafka's protocol, and passes their requests to the
// handlers in a [Table]. It implements no API itself. Start reading at Conn.serveRequests and
// replyQueue.
//
// # Order
//
// Each connection has one reader, which decodes the requests and calls their handlers in order. The
// reader is a role and not a fixed goroutine: on a quiet connection it is suspended, and resumes on
// a worker goroutine when bytes arrive.
//
// A handler answers immediately or later, from any goroutine, with [Request.Reply]. Responses are
// sent in request order, because the reader reserves a slot in a queue for each request. Only one
// goroutine at a time may write to the socket. The reader writes the ready responses before it
// waits for more requests. A worker writes all other responses. Only another node may get its
// responses in any order, after [Conn.AnswerInAnyOrder].
//
// # Memory
//
// Requests are charged to a budget (queued.max.request.bytes) as their bytes arrive. Clients that
// have not authenticated share a separate, small budget, and other nodes have a reserve. The server
// stops reading from a client that does not read its responses, and from a client that exceeds a
// quota. In the second case the connection is called muted.
//
// # Handlers
//
// A handler must end each request exactly once. It must not block for long, because the
// connection's later requests wait for it. A request that has to wait, such as acks=all, a long
// poll or a JoinGroup, continues in a callback.
package server
