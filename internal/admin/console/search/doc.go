// Package search finds and exports records for the console. It reads with package scan.
//
// A Query says which records are wanted. A Search finds one page of them in the background, for as
// long as a request watches it. Source.Export writes all of them. All reading passes through the
// Budget of the console, because the console shares its process with a broker.
package search
