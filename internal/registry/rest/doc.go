// Package rest serves the REST API of Confluent's Schema Registry 8.3. It reads requests, gets a state that is fresh enough, has package
// decide answer, and stores the decision.
//
//	api.go       the handler, and what it needs
//	routes.go    the table of routes, with their permissions
//	call.go      one request: its parameters, its states and its write
//	body.go      reads a body
//	media.go     Content-Type and Accept
//	answer.go    writes values, lists and errors
//	messages.go  the JSON of schemas
//	schemas.go   /schemas
//	subjects.go  reads of /subjects, and /compatibility
//	changes.go   changes of /subjects
//	settings.go  /config, /mode and /contexts
//	about.go     what the server says about itself
package rest
