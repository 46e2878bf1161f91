// Package selection is the language in which gregor's own commands select topics and groups.
//
// A selection is a list with commas, as MirrorMaker 2 writes it. An entry is a name, or a regular
// expression for whole names. The text may begin with (?!X), which leaves out the names that begin
// with a match of X. That is how Java's expressions exclude, and it lets one text store both
// options of a command. Package pattern does the matching, so its time is linear in a name.
package selection
