// Package memory measures the memory use of a broker's process.
package memory
