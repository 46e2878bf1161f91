// Package credentials finds the keys that sign requests to S3, and renews them before they expire.
// It searches the same sources, in the same order, as Amazon's SDK for Java.
//
// A [Provider] never switches to another source on its own: the first source that is configured is
// used even if it fails, and a source that has delivered keys is kept.
//
// The providers of minio-go are not used, because they read the process's environment, contact the
// instance metadata service even if AWS_EC2_METADATA_DISABLED forbids it, and fall back to
// anonymous requests.
package credentials
