// Package source reaches the source of a mirror as an ordinary client, which only reads. A
// [Cluster] is the [copier.Source] of a mirror, and answers the questions about topics, groups and
// ACLs. Every new connection checks the cluster id, so another cluster at the same address is never
// followed.
//
// The source is not trusted: its responses are limited in size, and its texts are shortened.
package source
