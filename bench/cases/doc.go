// Package cases defines the benchmark cases that package harness runs, and gregor's goals for them.
// To add a case, include it in [All].
package cases
