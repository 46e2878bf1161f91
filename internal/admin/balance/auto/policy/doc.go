// Package policy decides what automatic balancing does next, and why. It is a state machine: it gets the brokers, what was measured
// and the time, and has no clock or connection.
//
// These rules keep replicas from moving back and forth:
//
//   - Only three things cause moves: a broker without replicas, a disk that is nearly full, and a dead broker. An uneven cluster does not.
//   - A broker that has lost a replica while it ran is not filled. Somebody has moved it away on purpose, or its disk was full.
//   - A broker that was replaced must stay up before it is filled again, and twice as long each time.
//   - Nothing begins until brokers, controller and reassignments have not changed for a while, and an action that has failed waits
//     longer each time.
//
// Files:
//
//	policy.go   what it remembers of each broker
//	decide.go   the next action, or why there is none
//	outcome.go  when an action must end, and what follows from its end
package policy
