// Package s3 is the store for Amazon S3 and the servers that are compatible with it. minio-go builds and signs single requests. Retries,
// deadlines, the parts of an upload and the credentials are decided here.
//
//	options.go    what can be set, and its checks
//	store.go      the store, and the tries of one request
//	transport.go  connections, TLS, and the watch for requests that stall
//	answers.go    redirects, and listings that are none
//	errors.go     what an answer means, and what to do about it
//	read.go       Get, Load and List
//	upload.go     Put, in one request or in parts, and unfinished uploads
//	swap.go       conditional writes, also where the server has none
//	delete.go     Delete
package s3
