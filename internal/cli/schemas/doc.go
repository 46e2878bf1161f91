// Package schemas is `gregor schemas`: it works with any schema registry that has Confluent's REST API.
//
//	schemas.go   the commands, and the options that all have
//	connect.go   which settings lead to the registry
//	list.go      subjects and versions
//	show.go      one schema
//	register.go  register and check
//	file.go      the schema that those two are given
//	delete.go    soft and permanent deletion
//	settings.go  config and mode
package schemas
