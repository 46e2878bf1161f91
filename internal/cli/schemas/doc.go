// Package schemas implements `gregor schemas`, which lists, registers, checks and deletes schemas.
// It uses only Confluent's REST API, so it works with any compatible schema registry.
package schemas
