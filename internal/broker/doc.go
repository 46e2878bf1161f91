// Package broker answers Kafka's requests. Each API has a handler in a file NN_name.go, where NN is
// the API key, and a row in a table in handlers.go. The row lists the supported versions, the
// permission that a client needs, and the change that the audit log records.
//
// A [Broker] serves clients and other brokers. A [ControllerListener] serves the listeners of a
// controller. The requests that brokers send to the active controller are called the control plane.
// In KRaft mode a ControllerListener serves these requests. In ZooKeeper mode every Broker does.
//
// # Rules for handlers
//
// [gregor/internal/network/server] calls the handlers of a connection one at a time, in the order
// of the requests. A handler must not block, because it would delay the later requests of its
// connection. To wait, it registers a callback or moves to a worker, which is a goroutine that the
// server manages. Every request must end exactly once, by a reply or by being dropped. The server
// sends the replies in the order of the requests.
//
// The authorization rule of an API runs before the handler, and removes the denied parts from the
// request. Only the handlers whose rule is [authorize.CheckedByHandler] have to check permissions
// themselves.
//
// Produce and Fetch requests are decoded without copying: their strings and records point into a
// buffer that is reused. Clone any string that must outlive the request. To follow the path of a
// record, start at 00_produce.go and 01_fetch.go.
package broker
