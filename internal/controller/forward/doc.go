// Package forward sends requests to the active controller, wherever it runs. A Forwarder has the
// same interface as the controller itself.
//
// If this node is the active controller, requests go to it directly. Otherwise they go over one
// connection to the leader's controller listener. The request of a client is wrapped in an
// Envelope, which identifies the client (KIP-590). A broker's own requests (registration,
// heartbeat, AlterPartition and others) are sent as they are. A controller of gregor answers in any
// order, so no heartbeat waits for the response to a slow request.
//
// If a controller loses the leadership, stops or does not answer, the request is retried at the
// next controller until it times out. So a request may be executed by one controller, and then
// refused by the next, for example because the topic already exists. Apache Kafka's brokers behave
// in the same way.
//
// The caller must call Close.
//
// # How the metadata is changed
//
//  1. kafka-topics --create sends CreateTopics to a broker, whose Forwarder passes it to the active
//     controller.
//  2. The controller's state machine turns the request into records, and its event loop appends
//     them to the metadata log (the journal) as one batch.
//  3. The journal commits the batch, and delivers it on every node. A node that does not vote
//     fetches it from the active controller.
//  4. Each node builds a new immutable image, and publishes it to its components in order:
//     configuration, replicas, coordinators.
//  5. The broker answers the client once it has published that image, so that the client finds its
//     topic there. That wait is limited, and delays no other request. Responses to a broker's own
//     requests, such as heartbeats, do not wait.
//  6. Before it exits, the tool waits up to 5 s until every broker has the image
//     (cli/client/changes.go). If a request changes the settings of a group, the broker itself
//     waits for the other brokers before it answers (broker/config_reply.go).
package forward
