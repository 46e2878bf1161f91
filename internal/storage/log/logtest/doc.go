// Package logtest has the helpers that the tests of packages log and logdirs share: batches, a
// clock, and models to compare a log with. The internal tests of package log import this package,
// so it cannot import log, and reads a log through [Reader].
package logtest
