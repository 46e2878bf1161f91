// Package pattern matches whole names against the regular expressions that clients send. The syntax
// is RE2, as in Go.
//
// A client chooses the expression, so the work of each stage is bounded. [Parse] refuses an
// expression that would be too expensive to parse, store or match. A [Matcher] counts its work in
// steps of about 10 ns, so that the caller can stop between two names.
package pattern
