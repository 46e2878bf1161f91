// Package mirror measures a mirror beside MirrorMaker 2, which copies into Apache Kafka.
//
//	make bench-mirror
//
// The server that the harness starts is the target. Each case starts its own source, which is the
// same for both systems. A near source shares the target's host. A distant one is behind a link of
// a [namespace.Network], with a round trip of 60 ms. Clients are near both clusters.
package mirror
