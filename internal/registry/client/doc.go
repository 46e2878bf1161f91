// Package client asks any schema registry that has Confluent's REST API.
//
// The web console runs it inside a broker, so the time and the size of every answer are limited. Credentials go only to the given URLs,
// and no error shows them. Texts in answers and errors are the registry's: whoever prints them must escape them.
//
// It is not built on franz-go's sr, which reads answers of any size, and always begins with the first URL.
//
//	client.go    the options, and the choice among the URLs
//	exchange.go  one request and its answer
//	errors.go    refusals, and a registry that does not answer
//	schemas.go   subjects, versions and schemas
//	subjects.go  contexts and aliases
//	settings.go  compatibility levels and modes
package client
