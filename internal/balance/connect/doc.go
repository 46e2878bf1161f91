// Package connect makes a franz-go client the way of a run to its cluster, for the tools and the console. It is apart from package
// run, which also works inside a broker and knows no client library.
//
//	connect.go  requests to one broker, or to any
package connect
