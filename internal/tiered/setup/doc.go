// Package setup turns the settings of a broker into a store and the layout of its objects. Brokers and tools use it alike, so they
// agree on where the objects are. It asks no store anything.
//
//	setup.go     from the settings to a Storage
//	location.go  which store: remote.log.storage.url, or the settings of Aiven's plugin
//	identity.go  whether two brokers have the same store
//	s3.go        the options of S3
//	layout.go    chunks, compression and encryption
package setup
