package decide

import (
	"errors"
	"fmt"

	"gregor/internal/registry/parsing"
	"gregor/internal/registry/schema"
	"gregor/internal/registry/subjects"
)

// Code is the error_code of a response: an HTTP status, optionally followed by two more digits.
type Code int

// The codes of Confluent's API.
const (
	Denied                Code = 40301
	SubjectNotFound       Code = 40401
	VersionNotFound       Code = 40402
	SchemaNotFound        Code = 40403
	SubjectSoftDeleted    Code = 40404
	SubjectNotSoftDeleted Code = 40405
	VersionSoftDeleted    Code = 40406
	VersionNotSoftDeleted Code = 40407
	NoOwnConfig           Code = 40408
	NoOwnMode             Code = 40409
	Incompatible          Code = 40901
	InvalidSchema         Code = 42201
	InvalidVersion        Code = 42202
	InvalidLevel          Code = 42203
	InvalidMode           Code = 42204
	NotPermitted          Code = 42205
	Referenced            Code = 42206
	InvalidSubject        Code = 42208
	TooLarge              Code = 42209
	InvalidRules          Code = 42210
	ContextNotEmpty       Code = 42211
	StoreFailed           Code = 50001
	TimedOut              Code = 50002
	NoLeader              Code = 50004
)

// Error is the JSON body of an error response.
type Error struct {
	Code    Code   `json:"error_code"`
	Message string `json:"message"`
	cause   error
}

func (e *Error) Error() string { return e.Message }
func (e *Error) Unwrap() error { return e.cause }

// Errorf returns an *Error. The format may have one %w.
func Errorf(code Code, format string, args ...any) error {
	err := fmt.Errorf(format, args...)
	return &Error{Code: code, Message: err.Error(), cause: errors.Unwrap(err)}
}

// CodeOf returns the code of an *Error, and otherwise 0.
func CodeOf(err error) Code {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return 0
}

// schemaError converts an error from parsing or comparing schemas to an *Error. It does not convert
// parsing.ErrBusy, or an error that already has a code.
func schemaError(err error) error {
	switch {
	case err == nil || CodeOf(err) != 0 || errors.Is(err, parsing.ErrBusy):
		return err
	case errors.Is(err, schema.ErrTooLarge):
		return Errorf(TooLarge, "%w", err)
	}
	return Errorf(InvalidSchema, "Invalid schema: %w", err)
}

// isInterruption reports whether work on a schema was abandoned for lack of time or budget, so that
// err does not mean that the schema is invalid.
func isInterruption(err error) bool {
	return errors.Is(err, parsing.ErrBusy) || errors.Is(err, schema.ErrTooCostly)
}

// CheckExists returns a SubjectNotFound error unless the subject has a version that matches f.
func (d Decider) CheckExists(subject string, f subjects.Filter) error {
	if !d.State.Has(subject, f) {
		return Errorf(SubjectNotFound, "Subject '%s' not found.", subject)
	}
	return nil
}

func versionNotFound(number int32) error {
	return Errorf(VersionNotFound, "Version %d not found.", number)
}

func emptySchema() error {
	return Errorf(InvalidSchema, `The schema is empty. Send its text as a string in the field "schema".`)
}

func describe(scope string) string {
	if subjects.IsContext(scope) {
		return fmt.Sprintf("Context '%s'", subjects.ContextName(scope))
	}
	return fmt.Sprintf("Subject '%s'", scope)
}
