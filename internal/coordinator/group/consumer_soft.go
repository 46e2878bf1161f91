package group

// consumerSoft is the part of groupSoft that only consumer groups use.
type consumerSoft struct {
	resolved map[string]resolution // by regular expression
}
