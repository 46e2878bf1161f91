// Package protocol has the facts of Kafka's protocol that the handlers of a broker, package fetch and the rules of authorization share.
//
//	protocol.go  constants, and parts of answers
//	errors.go    Kafka's error for each error of the other packages
package protocol
