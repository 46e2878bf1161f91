// Package credentials finds the keys that sign requests to S3, in the places and in the order of Amazon's SDK for Java, and renews them
// before they expire.
//
// It does not use the providers of minio-go. Those read the environment of the process, ask the instance's metadata service although
// AWS_EC2_METADATA_DISABLED forbids it, and end with anonymous requests when they find nothing.
//
//	options.go   what can be set, and the classes of the SDK
//	provider.go  the keys in use, and their renewal
//	sources.go   the order of the sources; the environment and Aiven's file
//	profile.go   ~/.aws/credentials and ~/.aws/config
//	services.go  web identity, the role of a container, the role of an instance
package credentials
