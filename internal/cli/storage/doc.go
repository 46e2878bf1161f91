// Package storage has the tools for the directories of a server that does not run.
//
//	options.go  the options of kafka-storage
//	storage.go  kafka-storage: formatting directories, and what they hold
//	voters.go   the first controllers of a cluster
//	features.go the first levels of the features
//	scram.go    the first users of a cluster
//	check.go    gregor check: whether the files are whole
package storage
