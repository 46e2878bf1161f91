// Package policy decides what automatic balancing does next, and why. It is a state machine without
// clock or connections: the caller passes in the brokers, the disk measurements and the time. Start
// reading at Policy.Decide.
//
// To fill a broker is to give it its share of the replicas. To relieve a disk is to move replicas
// off it. To replace a dead broker is to recreate its replicas on other brokers.
//
// These rules keep replicas from moving back and forth:
//
//   - Only three conditions cause moves: a broker without replicas, a nearly full disk, and a dead
//     broker. An uneven cluster causes none.
//   - A broker that lost a replica while running is not filled, because the replica was moved on
//     purpose or the disk was full.
//   - A replaced broker must stay up for a while before it is filled again. That time doubles with
//     each replacement.
//   - No action begins until brokers, controller and reassignments have been stable for a while. A
//     failed action is retried with backoff.
package policy
