// Package storage contains no code. Its subpackages keep the records of partitions:
//
//   - log stores one partition as segment files, and log/logdirs manages a broker's log
//     directories. They know nothing about the cluster: settings and epochs reach them as values.
//   - replica gives each log the role that the metadata assigns, and decides when a record is
//     committed. replica/fetcher copies records from the leaders on other brokers.
//   - objstore stores objects under keys, in a directory or in S3. Tiered storage builds on it.
//
// The packages share one rule: data that cannot be found or read is never treated as data that does
// not exist. A disk may only be unmounted, and the metadata may be older than the logs.
package storage
