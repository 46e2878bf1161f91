// Package apply implements gregor export and gregor apply, which keep a cluster's topics, settings,
// ACLs, quotas and users in a YAML file. Package spec compares and changes the cluster; this one
// has the file's format, and the output.
//
// [File.ApplyAtStart] is for the commands that start brokers with such a file.
package apply
