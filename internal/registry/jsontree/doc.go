// Package jsontree reads JSON into a tree that keeps the order of keys, and prints it as the Java library Jackson does. The guid of a
// schema is the MD5 of that text, so every escape and digit counts.
//
// Parse refuses a depth above schema.MaxDepth, so callers may walk a tree by recursion.
//
//	value.go   the tree
//	parse.go   objects, arrays, comments and errors
//	scalar.go  reads strings and numbers
//	print.go   the compact text
//	number.go  numbers as Java prints them
package jsontree
