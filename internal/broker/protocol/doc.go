// Package protocol has the facts of Kafka's protocol and the parts of answers that both the handlers of a broker and the rules of
// authorization need.
package protocol
