// Package client is a client for any schema registry that implements Confluent's REST API.
//
// The web console runs it inside a broker, so the duration and the size of every response are
// limited. Credentials are sent only to the configured URLs, and never appear in errors. Text in
// responses and errors comes from the registry, so callers must escape it before printing it.
//
// The package does not use franz-go's sr client, which reads responses of any size, and always
// tries the first URL first.
package client
