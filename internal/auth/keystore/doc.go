// Package keystore reads JKS, JCEKS, PKCS12 and PEM key stores and trust stores as Apache Kafka and
// Java do. If a file cannot be read, the error states the cause and, where possible, a command that
// converts the file.
//
// [Store.Keys] returns the private keys with their chains, and [Store.Trusted] returns the trusted
// certificates. An empty store is an error, so a caller cannot mistake it for a store that was not
// configured. An unusable entry is skipped with a warning if skipping can only cause peers to be
// refused. The caller must show the warnings.
//
// The package has its own parsers because no Go library exposes everything that Java's behavior
// depends on: PKCS12 bag attributes, several keys in a store, UTF-16 passwords, BER and JCEKS.
// testdata/verdicts.tsv records Java's result for each test file.
package keystore
