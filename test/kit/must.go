package kit

// Failer is the part of *testing.T that Must needs. The *rapid.T of a property test is also a
// Failer.
type Failer interface {
	Helper()
	Fatal(args ...any)
}

// Must ends the test if err is not nil.
func Must(t Failer, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// MustGet returns the value of a call that prepares a test, and panics if the call has failed.
func MustGet[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
