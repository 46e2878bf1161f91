// Package auth groups the packages that authenticate clients, authorize their requests, and record
// what they did. It contains no code itself.
//
// A connection passes through these packages in order:
//
//  1. Package tls encrypts the connection and verifies the peer's certificate. It reads key stores
//     with package keystore, and checks CRLs and OCSP with package revocation.
//  2. Package login authenticates the client with SASL. The mechanisms are in sasl, kerberos, oauth
//     and token, and package loginconfig finds their JAAS configuration.
//  3. Package acl decides whether the resulting principal may perform an operation.
//  4. Package audit records logins, denials and changes.
//
// The settings mean what they mean in Apache Kafka and Java. A setting that asks for protection is
// either enforced or refused with an error, and never silently ignored.
package auth
