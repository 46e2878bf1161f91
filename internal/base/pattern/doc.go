// Package pattern matches whole names against the regular expressions that clients send. They have the syntax of RE2, which is Go's.
//
// A client chooses the expression, so each stage has a bound. [Parse] refuses an expression that costs too much to read, to keep or to
// match. A [Matcher] counts its steps, so that the caller can stop between two names. A step takes about 10 ns.
//
// Files:
//
//	parse.go    the limits
//	outline.go  what the text says about the time to parse it
//	cost.go     the size and the cost of a parsed expression
//	matcher.go  the automaton
package pattern
