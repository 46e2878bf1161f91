// Package rest serves the REST API of Confluent's Schema Registry 8.3. A handler decodes the
// request, gets a state from the [Store], lets package decide evaluate the request, and stores the
// resulting records.
//
// Handlers choose among three degrees of freshness. The current state contains every acknowledged
// write, and costs a round trip to the topic's leader. The recent state is nearly free, but may
// lack newly registered ids, so it can confirm that an id exists but not that it is missing. The
// last known state is used during an outage, so that running applications keep finding their
// schemas.
//
// The table in routes lists the permission of every route, which is checked before the handler
// runs. Handlers marked perResult must check the permission for each result themselves.
package rest
