package controlplane

// A broker that has lost ZooKeeper may still reach the controller, so its heartbeats would keep it
// in the cluster. But it no longer receives metadata: it does not learn which partitions it should
// lead, or no longer lead. In Apache Kafka, such a broker loses its ZooKeeper session and with it
// its membership. Here the broker asks the controller to fence it (WantFence) until it has
// ZooKeeper again.
//
// When ZooKeeper is down for everybody, all brokers ask for this, and the controller would fence
// them all as soon as ZooKeeper is back. So a controller ignores WantFence while it has no
// ZooKeeper connection itself, and for one session timeout after it reconnected. By then the other
// brokers have reconnected too.

// Disconnected reports whether this broker has been without ZooKeeper for longer than a session
// timeout.
func (z *zooKeeper) Disconnected() bool {
	return z.client.Contact() < -z.o.Live.Load().ZooKeeper().SessionTimeout
}
