package group

// consumerSoft is the part of groupSoft that only consumer groups use.
type consumerSoft struct {
	expressions map[string]*expression // by regular expression
}
