package tool

// Topic returns the topic of a command that has called [Flags.TakesTopic].
func (f *Flags) Topic() (string, error) {
	switch {
	case len(f.Rest) == 0 || f.Rest[0] == "":
		return "", Usagef("Name a topic, as in: %s", f.Examples[0])
	case len(f.Rest) > 1:
		return "", Usagef("%q is one word too many, so nothing was done. Name one topic at a time, and put a value with spaces in quotes",
			HideSecret(f.Rest[1]))
	}
	return f.Rest[0], nil
}
