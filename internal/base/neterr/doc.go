// Package neterr classifies connection errors portably. Windows never returns syscall.ECONNRESET or
// ECONNREFUSED, although code that compares with them compiles there.
package neterr
