// Package network groups the packages that handle a node's ports and connections. It contains no
// code itself.
//
// Package listeners opens the ports, and sets up TLS and SASL for them. Package server reads Kafka
// requests from accepted connections, and writes the responses in order. Package peer is the client
// for connections to other nodes, and package web serves HTTP. Package quota computes how long a
// client is throttled, and package fault injects failures for tests.
//
// These packages move requests and responses, and leave their meaning to the handlers of the broker
// and the controller. They do not trust the other end of a connection, and so limit the memory and
// time that it can take up.
package network
