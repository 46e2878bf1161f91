// Package spec describes a cluster without its records: topics, settings, ACLs, quotas and users.
// gregor export prints such a description, gregor apply makes a cluster match one, and each
// generation of a backup has one.
package spec
