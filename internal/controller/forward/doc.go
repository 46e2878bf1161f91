// Package forward sends requests to the active controller, wherever it is. It has the same interface as the
// controller itself.
//
// If this node is the active controller, requests go there directly. Otherwise they go over one connection to the
// leader's controller listener. The request of a client is wrapped in an Envelope, which names the client (KIP-590).
// A broker's own requests (registration, heartbeat, AlterPartition and others) are sent as they are.
//
// If a controller loses the leadership, stops or does not answer, the caller gets no error. The request waits for the
// next controller and is sent there, until it times out. So two controllers may get the same request, and the second
// one refuses it, for example because the topic already exists. Apache Kafka's brokers do the same.
//
// The caller must call Close.
//
// # How the metadata is changed
//
//  1. kafka-topics --create sends CreateTopics to a broker. forward gives it to the active controller, here or on another node,
//     until one answers or the time is up.
//  2. The controller's state machine decides, and its event loop appends the records to the journal as one batch.
//  3. The journal commits the batch, and every node gets it. A node that does not vote fetches it from the active controller.
//  4. Each node makes a new immutable image, and tells its parts in order: configuration, replicas, coordinators.
//  5. Then the client is answered, so it finds its topic on the broker that it asked. That wait is limited, and holds up no other
//     request. The answers to a broker's own requests, such as heartbeats, do not wait.
//  6. Before it ends, the tool waits up to 5 s until every broker has that image (cli/client/changes.go). For the settings of a
//     group, the broker waits in the same way before it answers (broker/config_reply.go).
package forward
