// Package parsing bounds the processors, the memory and the work that requests spend on schemas.
//
//	pool.go    what all requests share, and the job of one
//	schema.go  a schema that is parsed only if an answer is not in the cache
package parsing
