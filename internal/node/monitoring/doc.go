// Package monitoring is the HTTP listener of a node (web.listener): health, readiness, metrics and
// the console.
//
// The listener opens before the other parts of the node, so that a slow or stuck start can be
// observed. [Listener.Start] adds the endpoints that need a running node. The caller must call
// Drain before it stops the node's parts, and Close afterwards.
//
// The console is an ordinary Kafka client with the visitor's credentials. It never uses the
// broker's own identity.
//
// No client can block the health checks. A port keeps at most 100 connections. To admit another, it
// closes an idle or old connection of the host with the most connections. A port serves 100
// requests at once, and 16 per connection; /health and /ready are exempt from these two limits.
package monitoring
