// Package client is a ZooKeeper client that works with gregor's server and with Apache ZooKeeper.
//
// A [Client] is one session. When the connection breaks, the client reconnects, authenticates again
// and restores the watches that the caller has registered with [Client.Watch]. Requests in flight
// fail with ConnectionLoss and are not retried, since they may have been applied. The caller must
// call [Client.Close].
package client
