// Package protocol contains no code. Its subpackages define the bytes that clients and nodes
// exchange:
//
//   - Package wire frames requests and responses.
//   - Package record reads and writes record batches.
//   - Package ident names topics and partitions.
//   - Package request sends common requests.
//   - Package logreport defines the reports that gregor's brokers send to the controller.
//
// These packages know nothing of settings, metadata or logs. Their decoders treat all input as
// untrusted, and check each length before they allocate memory for it.
package protocol
