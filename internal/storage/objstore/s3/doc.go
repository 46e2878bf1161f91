// Package s3 implements objstore.Store on Amazon S3 and compatible servers. minio-go only builds
// and signs single requests. This package controls retries, timeouts, multipart uploads and
// credentials.
//
// Responses are checked before they are believed, because a proxy or a wrong endpoint can answer
// 200 or 404 to anything. A write must return an ETag, a listing must be a listing document, a
// download must cover the requested range, and only S3's own NoSuchKey means that an object is
// missing.
//
// Compatible servers differ. The store detects at run time whether a server lacks bulk deletion or
// conditional writes, and falls back to simpler requests. Without conditional writes, Swap is not
// atomic (see objstore.LacksConditions).
package s3
