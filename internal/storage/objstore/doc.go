// Package objstore defines [Store], the interface to an object store, and implements it on a
// directory. It knows nothing about Kafka. Package s3 implements Store on S3. Package storetest
// contains an in-memory Store, and the tests that every Store must pass.
//
// Callers delete their local data because of what a Store answers, so every Store guarantees the
// following:
//
//   - An object is visible completely or not at all, and is durable when Put returns nil.
//   - ErrNotFound, the end of a listing and the end of a body come only from the store itself. A
//     broken connection, a proxy's error page or a file system that has been unmounted gives
//     another error.
//   - A call returns soon after its context ends, even if the store hangs.
//
// A write or deletion that has failed may still have taken effect, or may take effect later.
// Callers must tolerate that, and must retry long outages themselves.
package objstore
