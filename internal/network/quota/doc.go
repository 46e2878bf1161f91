// Package quota limits what a client may use: bytes per second, the time of requests, and changes of topics. It tells how long the client
// must wait. The caller passes the time, answers at once, and reads nothing from the connection for that long.
//
//	limits.go   which quota a client has
//	rate.go     how much a client has used lately
//	meter.go    quotas on a rate: producer_byte_rate, consumer_byte_rate, request_percentage
//	buckets.go  the quota on changes of topics: controller_mutation_rate
package quota
