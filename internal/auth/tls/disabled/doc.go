// Package disabled parses and applies Java's lists of disabled algorithms,
// jdk.tls.disabledAlgorithms and jdk.certpath.disabledAlgorithms.
//
// The caller describes a cipher suite, curve, key or signature as a [Use], which contains all names
// under which Java knows it, and passes the Use to [List.Check].
package disabled
