// Package memory fits a server into the memory limit of its container.
//
// A command that runs a server reads the limit with [ContainerLimit], and makes [HeapFor] of it the
// soft memory limit of Go's runtime. Each large buffer or cache then takes its size from [Fit].
//
// The runtime's limit is the only link between the two steps, and this package never changes it. So
// buffers follow GOMEMLIMIT too, and a program that embeds brokers keeps control of its own heap.
package memory
