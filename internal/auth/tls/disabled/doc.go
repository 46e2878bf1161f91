// Package disabled reads Java's lists of disabled algorithms, jdk.tls.disabledAlgorithms and jdk.certpath.disabledAlgorithms, and
// tells whether they forbid a use of an algorithm.
//
//	list.go   the grammar, and the decision
//	names.go  the names under which Java knows suites, curves, keys and signatures
package disabled
