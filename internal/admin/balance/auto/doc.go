// Package auto balances a cluster without an operator if balance.auto.enable is set. It moves
// replicas onto new brokers and off nearly full disks, and replaces the replicas of a dead broker.
// Package policy decides on the next action, and package run executes it.
//
// Every broker follows the metadata, but only one is responsible for balancing. If the active
// controller is also a broker, it is responsible. Otherwise the running broker with the lowest id
// is. That broker cannot read the controller's properties file, so the controller copies its
// balance.auto.* settings into a cluster-wide setting (config.ControllerBalancingKey).
//
// The responsible broker is an ordinary client on the inter-broker listener, so its requests are
// authorized and audited. Two brokers may briefly both consider themselves responsible, which is as
// safe as two operators running gregor balance at once.
//
// While automatic balancing is off, a Balancer only removes the throttles left by an interrupted
// command, and otherwise has no goroutine or connection. The caller must Close the Balancer.
package auto
