// Package registrytest provides an in-memory registry for tests, and scenarios that can run against
// any registry.
//
// A scenario is a sequence of HTTP requests and expected responses; testdata/confluent.txt explains
// the format. That file and confluent_edges.txt contain responses recorded from Confluent's
// registry. The responses in the other files are not recorded.
package registrytest
