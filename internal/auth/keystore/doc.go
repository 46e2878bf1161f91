// Package keystore reads key stores and trust stores as Apache Kafka and Java do: JKS, JCEKS, PKCS12 and PEM. What it cannot read it
// refuses with the cause, and with a command that converts the file if there is one.
//
// [Store.Keys] gives the private keys with their chains, and [Store.Trusted] the certificates to trust. Neither returns an empty store
// without an error, so a caller cannot mistake it for a store that was not set. Entries that cannot be used are left out with a warning,
// if the only effect is that peers are refused. The caller shows the warnings.
//
// The formats are read here because no Go library tells what Java's verdict depends on: the attributes of PKCS12 bags, several keys in a
// store, passwords in UTF-16, BER, and JCEKS. testdata/verdicts.tsv has that verdict for each file of the corpus.
//
//	store.go        a store's settings, its file, and its form
//	keys.go         the entries as a key store
//	trust.go        the entries as a trust store
//	aliases.go      entries by their names
//	advice.go       the commands that errors name
//	jks.go          JKS and JCEKS; sealed.go skips the secret keys of JCEKS
//	pkcs12.go       PKCS12; bags.go makes its entries; mac.go checks its integrity; ber.go turns BER into DER
//	pem.go          blocks in PEM text; pementries.go makes entries of them
//	password.go     the possible spellings of a password
//	encryption.go   encryption with a password; kdf.go derives its keys; rc2.go is its oldest cipher
//	privatekey.go   private keys, and which of them TLS can use
//	certificate.go  certificates and their chains
package keystore
