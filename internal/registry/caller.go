package registry

// Operation is what a request does with a subject, or with the whole registry.
type Operation int

// The operations have the names of those in Kafka's ACLs.
const (
	Describe        Operation = iota // see the name in a list
	Read                             // get, look up, check against or refer to a schema
	Write                            // register a schema
	Delete                           // delete a version, a subject or a context
	DescribeConfigs                  // see config and mode
	AlterConfigs                     // change config and mode
)

// Whole stands for a subject in questions about the whole registry or a whole context.
const Whole = ""

// Caller is who has sent a request. Subjects are in their one stored form: with ":.context:" in front, except in the default context.
type Caller interface {
	// May decides silently. It is for filtering lists.
	May(op Operation, subject string) bool
	// Check decides as May does, and records a denial. The error says which ACL is missing.
	Check(op Operation, subject string) error
	// Changed records a change, or the attempt of one.
	Changed(Change)
}

// Change is an entry for the audit log. It never has the text of a schema.
type Change struct {
	Action  string // such as RegisterSchema
	Subject string // or a context, or Whole
	Details map[string]string
	Err     error // nil if the change was made
}
