// Package follow copies everything of a mirror but its records: new topics and partitions,
// settings, ACLs, the offsets of groups, and schemas. One broker of the target does that in rounds,
// as a client of both clusters.
//
// A round keeps no state that the next one needs. Two brokers may both think for a moment that it
// is their turn, and a request may arrive late. Both are safe, because every request names its
// mirror: the controller and the group coordinators refuse it once the topic has stopped.
package follow
