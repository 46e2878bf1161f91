// Package owner decides which cluster may write and delete below a prefix of the store.
//
// One object, the claim, names that cluster. The first cluster that finds none writes it, and only a restore gives it to another. A broker
// asks its [Guard] before each write and each deletion. Any cluster may read.
//
//	claim.go     the object, and how a restore replaces it
//	guard.go     what a broker knows about the claim, and for how long
//	evidence.go  whether a prefix without a claim is this cluster's
//	check.go     the check of the store at the start of a broker
package owner
