// Package storage has the tools for the directories of a server that does not run.
//
//	options.go  the options of kafka-storage
//	storage.go  kafka-storage: formatting directories, and what they hold
//	guard.go    what is not formatted, because that would lose data
//	voters.go   the first controllers of a cluster
//	features.go the first levels of the features
//	scram.go    the first users of a cluster
//	check.go    gregor check: whether the files are whole
package storage
