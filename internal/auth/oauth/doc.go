// Package oauth has the tokens of logins with OAUTHBEARER: JSON Web Tokens (JWT) of an identity provider.
//
// A server checks them with the provider's public keys (JWKS). A client gets them from the provider, or from a file. There are also tokens
// without a signature, for development, as in Kafka. The settings and the options of the login configuration are Kafka's.
//
//	settings.go   settings, their defaults, and the names of Kafka's Java classes
//	address.go    the URLs of keys and tokens, and the lists of those that are allowed
//	checker.go    how a server checks tokens
//	signed.go     tokens with a signature
//	claims.go     the issuer, the audience and the scopes that a token must have
//	keys.go       when the provider's keys are read
//	jwks.go       the format of a set of keys, and which keys may verify which tokens
//	source.go     how a client gets its token
//	unsecured.go  tokens without a signature: how a client makes and a server checks them
//	http.go       requests to the provider, with limits for time and size
package oauth
