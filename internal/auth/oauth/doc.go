// Package oauth validates and obtains the JSON Web Tokens (JWT) of SASL/OAUTHBEARER, with Kafka's
// settings and JAAS options.
//
// On a server, a [Checker] verifies tokens with the identity provider's keys (JWKS), which it
// refreshes in the background. On a client, a [Source] gets tokens from the provider or from a
// file. Requests to the provider are limited in time and size.
//
// As in Kafka, there are also unsecured tokens for development, which have no signature. A
// configuration that accepts them but also contains settings for signed tokens is refused where it
// looks like a mistake.
package oauth
