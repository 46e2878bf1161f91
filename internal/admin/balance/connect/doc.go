// Package connect lets a balancing run reach its cluster through a franz-go client, for the tools and the console. It is separate from
// package run, which also works inside a broker and knows no client library.
//
//	connect.go  requests to one broker, or to any
package connect
