// Package schemas imports the schemas of a mirror's source through the REST API of its registry,
// for sources that hide their topic _schemas.
//
// The target's registry is in mode IMPORT meanwhile, so that it assigns no ids. Versions are stored
// as the source returns them, with their ids and numbers. They are not parsed, so their text and
// their guid stay the same. Nothing is ever deleted permanently, and a subject that the source does
// not list is left alone: the source may have lost it.
//
// Each write checks the mode in the same step, so nothing is imported after [End]. An [Importer]
// does not enter mode IMPORT again once it has seen that mode. A new Importer does, so the caller
// must not start one for a mirror that has ended.
package schemas
