// Package decide has the rules of the registry. From a state and a request it makes an answer, and the records to append. It neither reads
// nor writes the topic, and knows nothing of HTTP.
//
// The caller has checked the permission on the subject of the request. This package checks those on all other subjects that the request
// turns out to touch.
//
//	decider.go        what every decision needs
//	errors.go         Confluent's error codes
//	limits.go         names and sizes that are refused
//	references.go     from references to the texts that a parser needs
//	read.go           finds versions by number, id, guid and metadata
//	lookup.go         finds a version by its schema
//	register.go       adds a version, and chooses its id
//	inherit.go        what a new version takes from the latest and from the config
//	tags.go           new versions with other tags
//	compatibility.go  the levels
//	fields.go         validateFields
//	delete.go         soft and hard deletion
//	settings.go       configs and modes
package decide
