// Package connect adapts a franz-go client to run.Client, for the tools and the console. It is
// separate from package run, which also works inside a broker and must not depend on a client
// library.
package connect
