package pattern

// Selector returns a function that reports whether a whole name matches an expression. The empty
// expression selects every name. The function is not safe for concurrent use.
func Selector(text string) (matches func(name string) bool, _ error) {
	if text == "" {
		return func(string) bool { return true }, nil
	}
	expression, err := Parse(text)
	if err != nil {
		return nil, err
	}
	return expression.Compile().Matcher().Matches, nil
}
