// Package sequencer runs at the leader of the topic _schemas, and lets one broker at a time write to it. It knows nothing of schemas,
// so the leader need not have a registry.
//
// A broker decides on the records up to some offset, which it has read in some leader epoch. The leader appends the decision only in
// that epoch and at that offset. So each decision in the log was made with all records before it, whoever wrote them, and a broker
// that was paused or cut off cannot append a stale one. Turns only keep the brokers from spoiling each other's attempts: safety does
// not rest on them.
//
//	request.go    the private request AppendSchemas
//	sequencer.go  serves it
//	turns.go      whose turn it is
package sequencer
