// Package parsing bounds the processors, memory and work that requests spend on schemas.
//
// All requests share a [Pool], which limits concurrency and caches results. Each request has a
// [Job] with a budget of steps (see schema.Budget). A job is charged the same steps for a schema
// whether or not the schema is cached, so that all brokers accept and refuse the same schemas.
package parsing
