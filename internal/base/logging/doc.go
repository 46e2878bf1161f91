// Package logging writes the log of a process in the form of Kafka's, with a level for each part that can be changed while the
// process runs.
//
//	logs.go     the loggers of the parts, their levels, and the last lines in memory
//	handler.go  the form of a line; json.go: a line as JSON
//	rotate.go   the names of older files
//	limiter.go  how many lines a client can cause; source.go: who counts as one client
package logging
