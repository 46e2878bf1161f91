package neterr

import "errors"

// Root returns the innermost error that err wraps, which usually comes from the operating system.
// Where an error wraps several errors, Root follows the last.
func Root(err error) error {
	inner := errors.Unwrap(err)
	if joined, ok := err.(interface{ Unwrap() []error }); ok && len(joined.Unwrap()) > 0 {
		inner = joined.Unwrap()[len(joined.Unwrap())-1]
	}
	if inner == nil {
		return err
	}
	return Root(inner)
}
