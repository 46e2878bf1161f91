// Package input reads hand-written input files, such as reassignment plans and schemas. It accepts
// the encodings and line endings that editors and spreadsheets produce, and its syntax errors
// include the line number.
package input
