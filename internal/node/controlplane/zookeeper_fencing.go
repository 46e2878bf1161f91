package controlplane

// A broker that is disconnected from ZooKeeper no longer receives metadata, so it does not learn
// which partitions it should lead. In Apache Kafka, its session would expire and it would leave the
// cluster. In gregor, its heartbeats to the controller would keep it in the cluster. So the broker
// asks the controller to fence it (WantFence) until it has reconnected to ZooKeeper.
//
// If ZooKeeper itself is down, all brokers ask to be fenced, and the controller would fence them
// all as soon as ZooKeeper is back. So the controller ignores WantFence while it has no ZooKeeper
// connection, and for one session timeout after it has reconnected. That gives the brokers time to
// reconnect.

// Disconnected reports whether this broker has been without ZooKeeper for longer than a session
// timeout.
func (z *zooKeeper) Disconnected() bool {
	return z.client.Contact() < -z.o.Live.Load().ZooKeeper().SessionTimeout
}
