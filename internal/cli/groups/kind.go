package groups

// kind describes the type of group that a tool handles, and how that tool differs from the others.
type kind struct {
	name           string // the group type as it appears in messages
	states         []string
	has            func(Listing) bool
	topicOption    string
	relativeResets bool // the tool has --shift-by and --by-duration
}

func consumerKind() kind {
	return kind{
		name: "consumer", has: isConsumerGroup, topicOption: "topic", relativeResets: true,
		states: []string{"Stable", "Reconciling", "Dead", "CompletingRebalance", "PreparingRebalance", "Empty", "Assigning"},
	}
}

func shareKind() kind {
	return kind{
		name: "share", has: func(g Listing) bool { return g.Type == "Share" }, topicOption: "topic",
		states: []string{"Empty", "Dead", "Stable"},
	}
}

func streamsKind() kind {
	return kind{
		name: "streams", has: func(g Listing) bool { return g.Type == "Streams" }, topicOption: "input-topic", relativeResets: true,
		states: []string{"Dead", "Stable", "NotReady", "Reconciling", "Empty", "Assigning"},
	}
}

// inactive reports whether a group in this state has no members, so that its offsets may be set.
func inactive(state string) bool { return state == "Empty" || state == "Dead" }
