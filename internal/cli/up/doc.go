// Package up implements gregor up, which starts a broker or a cluster on this machine for
// development.
//
// A single unsecured broker runs in this process, without a properties file. Otherwise each broker
// is a child process with its own file, maintained by package clusterdir. Every start rewrites only
// a marked block of that file, so the user's edits survive.
//
// With --tiered, a directory next to the data, called the store, stands in for the bucket. Users
// may copy or rename the data directory. The copy then gets its own copy of the store, so that two
// clusters never write to the same store.
package up
