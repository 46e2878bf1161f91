// Package limit is a minimal server that shows the physical limit of a broker's speed. It
// implements only the requests of the load generator (ApiVersions 0-3, Metadata 0-8, Produce 8,
// Fetch 11), and does only unavoidable work. For a produce request it verifies the checksum,
// assigns the offset, and writes the bytes once. A fetch is one sendfile. It has no index, recovery
// or groups, has retention only by size, and trusts its clients. Any cost that a broker has beyond
// this is the most that the broker could save.
package limit
