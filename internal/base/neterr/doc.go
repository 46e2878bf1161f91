// Package neterr recognizes the errors of connections on every system. Windows never returns syscall.ECONNRESET or ECONNREFUSED,
// although code that compares with them compiles.
//
//	errors_*.go  the errors of each system
package neterr
