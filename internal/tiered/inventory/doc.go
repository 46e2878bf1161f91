// Package inventory lists the segments below a prefix of the store.
//
//	inventory.go  the listing, by segment
//	requests.go   makes many requests to the store, and repeats those that fail
package inventory
